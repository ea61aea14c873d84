// Package listenertls builds the TLS configuration of every listener from certificate, CA and CRL
// files, reloads those files when they change, and reports when they expire. It also reloads the files
// of upstream.tls and cluster.tls for their components, and reports their expiry.
package listenertls
