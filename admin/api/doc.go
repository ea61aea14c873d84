// Package api declares the endpoints of the admin API, and the types of their requests and responses. The
// server, the CLI, the console and the OpenAPI description all use these declarations. The package imports no
// component.
package api
