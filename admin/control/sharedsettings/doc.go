// Package sharedsettings converts the shared section of a configuration to and from the replicated
// state. It also checks, merges, compares and describes shared settings and static workers. It does no
// I/O and needs no running replica.
package sharedsettings
