// Package keepalive confirms that the other end of an idle TCP connection still exists. An open socket
// does not show that, because a host that crashes closes nothing.
package keepalive
