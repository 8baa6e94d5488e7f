"""The routes of the HTTP API, from openapi.json."""
import json
from typing import Any, Iterator

from common import described, source, table


def blocks() -> list[str]:
    document = json.loads(source("openapi.json"))

    def resolved(part: dict[str, Any]) -> Any:
        if "$ref" not in part:
            return part
        target = document
        for name in part["$ref"].split("/")[1:]:
            target = target[name]
        return resolved(target)

    def parameters(operation: dict[str, Any]) -> Iterator[tuple[str, bool]]:
        """Each name, and whether the parameter is required."""
        if "requestBody" in operation:
            content = resolved(operation["requestBody"])["content"]
            schema = resolved(next(iter(content.values()))["schema"])
            yield from ((name, name in schema.get("required", [])) for name in schema["properties"])
        for each in map(resolved, operation.get("parameters", [])):
            if each["in"] == "query":
                yield each["name"], each.get("required", False)

    rows = [
        [f"`{method.upper()} {path}`", described(path, operation.get("summary")) + ".", ", ".join(
            f"**`{name}`**" if is_required else f"`{name}`"
            for name, is_required in parameters(operation))]
        for path, methods in document["paths"].items() for method, operation in methods.items()]
    return [table(["route", "purpose", "parameters"], rows)]
