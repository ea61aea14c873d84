// Package localconfig converts the local settings of a replica to those of its components, and reads
// the secret, token and key files that they name. It also decides which settings a reload applies.
// Package sharedsettings handles the replicated settings.
package localconfig
