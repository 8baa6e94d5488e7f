// Wire's interface is made of Text's types, so a file that imports Wire gets both modules.
@_exported import DiscoveryJSONAndForms
