// Core's interface is made of the model's types, so a file that imports Core gets both modules.
@_exported import DiscoveryModel
