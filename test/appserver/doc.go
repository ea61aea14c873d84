//go:build check || soak

// Package appserver builds and runs real Tomcat and WildFly servers for the slow suites, and takes
// them out of service under load. It needs Java and Maven. The build tags keep it out of `make test`.
package appserver
