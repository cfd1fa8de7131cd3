// The interface of this module, such as `ConsulSettings` and `APIRequest`, consists of the types of these modules.
@_exported import ConsulGossip
@_exported import ConsulNode
@_exported import ConsulWire
@_exported import TextForms
