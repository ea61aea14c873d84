package client

import (
	"context"
	"errors"
	"strconv"
)

// This file implements the Java client's management operations. The reset sequence does not take
// them into account, so their effect on a load balancer lasts only until the worker next registers
// with it.

// Enable sends ENABLE-APP for the whole node. It also clears RegisterDisabled, so contexts deployed
// later are enabled.
func (c *Client) Enable(ctx context.Context) error {
	if err := c.acquire(ctx); err != nil {
		return err
	}
	defer c.release()
	c.registerDisabled = false
	return joinErrors(c.broadcast(ctx, wholeMessage(cmdEnable, c.route)))
}

// Disable sends DISABLE-APP for the whole node.
func (c *Client) Disable(ctx context.Context) error {
	_, err := c.sendToAll(ctx, wholeMessage(cmdDisable, c.route))
	return err
}

// Stop sends DISABLE-APP and STOP-APP for the whole node. The node stays registered; use Shutdown
// to remove it.
func (c *Client) Stop(ctx context.Context) error {
	disableErr := c.Disable(ctx) // if one load balancer fails, still stop the others
	_, err := c.sendToAll(ctx, wholeMessage(cmdStop, c.route))
	return errors.Join(disableErr, err)
}

// EnableContext sends ENABLE-APP for one context. It takes the same arguments as Deploy.
func (c *Client) EnableContext(ctx context.Context, host, path string) error {
	return c.sendContextCommand(ctx, cmdEnable, host, path)
}

// DisableContext sends DISABLE-APP for one context. It takes the same arguments as Deploy.
func (c *Client) DisableContext(ctx context.Context, host, path string) error {
	return c.sendContextCommand(ctx, cmdDisable, host, path)
}

// DrainContext sends the same messages as StopContext, but the context keeps running on the worker,
// so the next reset sequence enables it again.
func (c *Client) DrainContext(ctx context.Context, host, path string) (left int, err error) {
	names, err := c.namesOf(ctx, host)
	if err != nil {
		return 0, err
	}
	return c.drainContext(ctx, names, rootPath(path))
}

func (c *Client) sendContextCommand(ctx context.Context, cmd command, host, path string) error {
	names, err := c.namesOf(ctx, host)
	if err != nil {
		return err
	}
	_, err = c.sendToAll(ctx, appMessage(cmd, c.route, names, rootPath(path)))
	return err
}

func (c *Client) namesOf(ctx context.Context, host string) ([]string, error) {
	if err := c.acquire(ctx); err != nil {
		return nil, err
	}
	defer c.release()
	h, err := c.findHost(host)
	if err != nil {
		return nil, err
	}
	return h.allNames(), nil
}

// Info sends INFO to every load balancer, whatever its state. A 200 changes the state from ERROR or
// DOWN to OK without a reset sequence, so the next message may be a STATUS for a route that the
// load balancer does not know.
func (c *Client) Info(ctx context.Context) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdInfo})
}

// Dump sends DUMP to the load balancers in state OK.
func (c *Client) Dump(ctx context.Context) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdDump, whole: true})
}

// Version sends VERSION to the load balancers in state OK. The Java client never sends this
// message.
func (c *Client) Version(ctx context.Context) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdVersion})
}

// Ping sends an empty PING to the load balancers in state OK.
func (c *Client) Ping(ctx context.Context) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdPing})
}

// PingNode asks the load balancers to run a health check of a node. An unknown route gets an error
// reply, which puts that load balancer into state ERROR.
func (c *Client) PingNode(ctx context.Context, route string) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdPing, route: route})
}

// PingAddress asks the load balancers to run a health check of an address. An unsupported scheme
// gets a SYNTAX error, which puts that load balancer into state DOWN.
func (c *Client) PingAddress(ctx context.Context, scheme, host string, port int) ([]Answer, error) {
	return c.sendToAll(ctx, request{command: cmdPing, fields: map[string]string{
		"Scheme": scheme, "Host": host, "Port": strconv.Itoa(port),
	}})
}

// Refresh changes state OK to ERROR, so that those load balancers are resynchronized in the next
// period.
func (c *Client) Refresh() {
	for _, p := range c.proxies {
		p.compareAndSetState(OK, Error)
	}
}

// Reset changes state DOWN to ERROR, so that those load balancers are retried in the next period.
func (c *Client) Reset() {
	for _, p := range c.proxies {
		p.compareAndSetState(Down, Error)
	}
}

// ProxyState is the Client's state for one load balancer.
type ProxyState struct {
	Proxy string // address of the load balancer
	State State
}

// States returns the state for each load balancer, in the order of Config.Proxies. It does not wait
// for a message in progress.
func (c *Client) States() []ProxyState {
	list := make([]ProxyState, len(c.proxies))
	for i, p := range c.proxies {
		list[i] = ProxyState{p.address, p.currentState()}
	}
	return list
}
