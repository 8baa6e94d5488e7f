"""Names the differences between two servers' replies."""


def differences(real, ours, has_free_value=lambda path: False):
    """Lines like "[].Port: missing". Where `has_free_value`, only the types are compared."""
    if real.status != ours.status:
        return {f"status {ours.status} for {real.status}"}
    found = set() if real.type == ours.type else {f"type {ours.type!r} for {real.type!r}"}
    if isinstance(real.body, str) and isinstance(ours.body, str):
        return found | ({"empty or not"} if bool(real.body) != bool(ours.body) else set())
    return found | set(walk(real.body, ours.body, "", has_free_value))


def walk(real, ours, path, has_free_value):
    if type(real) is not type(ours):
        yield f"{path}: {type(ours).__name__} for {type(real).__name__}"
    elif isinstance(real, dict):
        yield from (f"{path}.{key}: missing" for key in real.keys() - ours.keys())
        yield from (f"{path}.{key}: added" for key in ours.keys() - real.keys())
        for key in real.keys() & ours.keys():
            yield from walk(real[key], ours[key], f"{path}.{key}", has_free_value)
    elif isinstance(real, list):
        if len(real) != len(ours):
            yield f"{path}: {len(ours)} items for {len(real)}"
        else:
            for pair in zip(real, ours):
                yield from walk(*pair, f"{path}[]", has_free_value)
    elif real != ours and not has_free_value(path):
        yield f"{path}: {ours!r:.40} for {real!r:.40}"
