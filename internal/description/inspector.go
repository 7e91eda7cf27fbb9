package description

// Inspector is a handle that only Hone's own packages can use.
type Inspector struct{ Value any }
