package http1

// IsTLS reports whether the message was rejected because it is a TLS handshake.
func (e *Error) IsTLS() bool { return e == errTLS }

// IsProxyHeader reports whether the message was rejected because it starts with a PROXY protocol header.
func (e *Error) IsProxyHeader() bool { return e == errProxied }
