package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/oserr"
	"github.com/quorate/quorate/internal/syncutil"
)

// Without --addr and QUORATE_ADDR, a command is meant for the replica on this host. The host's
// configuration has that replica's address and certificate. It is used only where the
// default address would fail, so a demo beside a packaged replica still receives its commands:
//
//   - The address is admin.address if nothing listens on the default address.
//   - TLS is used, without a CA or a host name, if the server presents the certificate of admin.tls.

// packagedConfig is the configuration file of the packages' service.
const packagedConfig = "/etc/quorate/quorate.yaml"

// renewalWait is longer than a replica needs to load a certificate that has just been replaced.
const renewalWait = 3 * time.Second

// A hostReplica is the replica that this host's configuration describes.
type hostReplica struct {
	source      string // the configuration's name in messages
	addr        string
	certificate config.Certificate // empty without admin.tls
}

// readHostReplica returns the replica of the configuration that the flags, the environment or the packages
// provide. Its address is the default one if there is no configuration.
func (o *Options) readHostReplica() (*hostReplica, error) {
	file := cmp.Or(o.ConfigFile, packagedConfig)
	info, err := os.Stat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist) && o.ConfigFile == "":
		file = ""
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		file = "" // a pipe can be read only once, and the command itself may need it
	}
	section, err := config.LoadAdmin(config.Source{File: file, Set: o.Set, Env: os.Environ()})
	if err != nil {
		return nil, err
	}
	host, port, err := net.SplitHostPort(section.Address)
	if err != nil {
		return nil, fmt.Errorf("%s: admin.address: %w", cmp.Or(file, "the configuration"), err)
	}
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	return &hostReplica{
		source:      cmp.Or(file, "the configuration"),
		addr:        net.JoinHostPort(host, port),
		certificate: section.TLS.Pair(),
	}, nil
}

// IsOnlyImplicitAddr reports whether a command without --addr can reach no other address than addr.
func (o *Options) IsOnlyImplicitAddr(addr string) bool {
	if exported := os.Getenv("QUORATE_ADDR"); exported != "" {
		return addr == exported
	}
	replica, err := o.readHostReplica()
	if err == nil && replica.addr != DefaultAddr {
		return false
	}
	return addr == DefaultAddr
}

// certificates returns the certificates of admin.tls. A keystore needs its password, which few users can read.
func (h *hostReplica) certificates() ([][]byte, error) {
	text, err := os.ReadFile(h.certificate.CertFile)
	if err != nil {
		return nil, err
	}
	blocks, _ := certfile.DecodePEM(text)
	blocks = slices.DeleteFunc(blocks, func(b *pem.Block) bool { return b.Type != "CERTIFICATE" })
	if len(blocks) == 0 {
		pair, err := h.certificate.Files().Load()
		return pair.Certificate, err
	}
	var all [][]byte
	for _, b := range blocks {
		all = append(all, b.Bytes)
	}
	return all, nil
}

// errOtherCertificate means that a server is not the host's replica, or has not loaded a renewal yet.
var errOtherCertificate = errors.New("the server has another certificate")

// A certificatePin accepts only the certificate of admin.tls. It reads the file for each connection and remembers
// the certificate that it has last accepted, so that a long command survives a renewal.
type certificatePin struct {
	replica  *hostReplica
	accepted []byte
}

func (p *certificatePin) verify(state tls.ConnectionState) error {
	presented := state.PeerCertificates[0].Raw
	isPresented := func(der []byte) bool { return bytes.Equal(der, presented) }
	if isPresented(p.accepted) {
		return nil
	}
	own, err := p.replica.certificates()
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(own, isPresented) {
		return fmt.Errorf("%w than %s", errOtherCertificate, p.replica.certificate.CertFile)
	}
	p.accepted = presented
	return nil
}

// A hostSearch is the state of a client that has not connected to a replica on this host yet.
type hostSearch struct {
	replica     *hostReplica
	defaultAddr string
	isSecure    bool // the flags select TLS
	canPin      bool // the replica has a certificate, and no flag says which to accept
}

// prepareHostSearch lets c use the host's configuration, unless that adds nothing to the default address.
func (o *Options) prepareHostSearch(c *Client, isSecure bool) {
	replica, err := o.readHostReplica()
	if err != nil {
		c.hostError = err
		return
	}
	canPin := replica.certificate.CertFile != "" && !o.isTrustGiven()
	if replica.addr == o.Addr && !canPin {
		return
	}
	c.search = &hostSearch{replica: replica, defaultAddr: o.Addr, isSecure: isSecure, canPin: canPin}
}

// findOnHost selects the address and the trust for the next request. While nothing listens, each request
// searches again, because `status --wait` can start before the replica. After that, the choice is final: a
// long command must not continue in another cluster.
func (c *Client) findOnHost(ctx context.Context) error {
	search := c.search
	addr := search.defaultAddr
	isListening := !isRefused(ctx, addr)
	if !isListening {
		addr = search.replica.addr
		isListening = !isRefused(ctx, addr)
	}
	// Even if pinning fails, an address from a configuration with admin.tls must not receive the token in plain text.
	requiresTLS := addr != search.defaultAddr && search.replica.certificate.CertFile != ""
	isSecure := search.isSecure || requiresTLS
	if isListening {
		c.search = nil
		if addr != search.defaultAddr {
			c.out.PrintNotice(fmt.Sprintf("using %s, the admin.address of %s", addr, search.replica.source))
		}
		if search.canPin && c.tryPinning(ctx, search.replica, addr) {
			isSecure = true
		}
	}
	address, err := parseAdminAddress(addr, isSecure)
	if err != nil {
		return err
	}
	c.adminAddress = address
	c.addresses = []adminAddress{address}
	return nil
}

func isRefused(ctx context.Context, addr string) bool {
	dialer := net.Dialer{Timeout: probeTimeout}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err == nil {
		conn.Close()
	}
	return oserr.Is(err, syscall.ECONNREFUSED)
}

// tryPinning makes the client trust the host's certificate if the server at addr presents it.
func (c *Client) tryPinning(ctx context.Context, replica *hostReplica, addr string) bool {
	pin := &certificatePin{replica: replica}
	pinned := c.tls.Clone()
	pinned.InsecureSkipVerify = true
	pinned.VerifyConnection = pin.verify
	dialer := tls.Dialer{NetDialer: &net.Dialer{Timeout: probeTimeout}, Config: pinned}
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	for errors.Is(err, errOtherCertificate) && replica.isJustRenewed() {
		if syncutil.Sleep(ctx, 200*time.Millisecond) != nil {
			return false
		}
		conn, err = dialer.DialContext(ctx, "tcp", addr)
	}
	if err == nil {
		conn.Close()
	}
	if pin.accepted == nil { // the handshake can still fail for lack of a client certificate
		c.hostError = err
		return false
	}
	c.tls = pinned
	c.HTTP.Transport = newTransport(pinned)
	return true
}

// isJustRenewed reports whether the replica may not have loaded the certificate's file yet.
func (h *hostReplica) isJustRenewed() bool {
	info, err := os.Stat(h.certificate.CertFile)
	return err == nil && time.Since(info.ModTime()).Abs() < renewalWait
}
