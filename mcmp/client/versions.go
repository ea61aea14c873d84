package client

import (
	"context"
	"fmt"
	"strings"
)

// With Tomcat's parallel deployment, several contexts have one path, such as /shop##1 and /shop##2.
// MCMP has no versions, so a message about one of them affects all. The Java client avoids some of
// these messages, but not all:
//
//	a version starts           ENABLE-APP
//	it stops, or fails         nothing, unless it is the only version and was running
//	it is undeployed           REMOVE-APP, unless at least two versions remain
//	the reset sequence         ENABLE-APP or STOP-APP for each version that differs from INFO

// DeployFailed adds a context that has failed to start. It sends no message, but later reset
// sequences report the context as stopped.
func (c *Client) DeployFailed(ctx context.Context, host, path string) error {
	if err := c.acquire(ctx); err != nil {
		return err
	}
	defer c.release()
	h, err := c.findHost(host)
	if err != nil {
		return err
	}
	path = rootPath(path)
	if h.findContext(path) != nil {
		return fmt.Errorf("worker %s, host %s: context %s is already deployed", c.route, h.Name, path)
	}
	h.Contexts = append(h.Contexts, Context{Path: path, Stopped: true})
	return nil
}

// withoutVersion returns the path by which load balancers know a context.
func withoutVersion(path string) string {
	path, _, _ = strings.Cut(path, "##")
	return rootPath(path)
}

// hasSeveralVersions reports whether more than one context, running or not, shares the path.
func (h *Host) hasSeveralVersions(path string) bool {
	count := 0
	for _, x := range h.Contexts {
		if withoutVersion(x.Path) == withoutVersion(path) {
			count++
		}
	}
	return count > 1
}
