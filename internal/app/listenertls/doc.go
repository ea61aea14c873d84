// Package listenertls builds the TLS configuration of every listener from certificate, CA and CRL
// files, reloads those files when they change, and reports when they expire.
package listenertls
