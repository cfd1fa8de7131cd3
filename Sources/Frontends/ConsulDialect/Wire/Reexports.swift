// Requests and responses of this module are `JSONValue`s, so its users need no second import to read them.
@_exported import TextForms
