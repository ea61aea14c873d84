package localconfig

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/workertoken"
	"github.com/quorate/quorate/raftnode"
)

// Tokens and most settings are local to each replica, so a change can miss one. Replicas therefore
// publish digests of the values in effect, and the status reports those that differ.

// comparedSettings are the local keys and sections that decide how a request is handled. Addresses,
// file names and capacity limits are omitted, because they can depend on the host.
var comparedSettings = []string{
	"traffic.trusted_proxies", "traffic.trust_client_cert_headers", "traffic.body_min_rate", "traffic.disallowed_methods",
	"traffic.underscores_in_headers", "traffic.timeouts", "traffic.path",
	"traffic.limits.header_bytes", "traffic.limits.headers", "traffic.limits.request_line_bytes", "traffic.limits.body_bytes",
	"upstream.connect_timeout", "upstream.response_timeout", "upstream.response_timeout_default", "upstream.max_request_time",
	"upstream.retry", "upstream.http", "upstream.ajp.max_packet_bytes", "upstream.tls.verify", "upstream.tls.server_name",
	"upstream.tls.min_version", "upstream.upgrade", "upstream.health", healthHeadersKey, "upstream.forwarded",
}

// healthHeadersKey is the only compared setting whose value can be confidential.
const healthHeadersKey = "upstream.health_headers"

// Digests maintains the digests that this replica publishes.
type Digests struct {
	secret    *raftnode.Secret  // the cluster secret in use, or nil
	contents  map[string]string // the tokens and secrets in effect, by key
	published atomic.Pointer[raftnode.Digests]
}

// Update recomputes the digests for a configuration that has taken effect together with the given
// credentials. It must not be called concurrently with itself.
func (l *Digests) Update(cfg *config.Config, read *Credentials) {
	if l.contents == nil {
		l.contents = map[string]string{config.AdminTokensKey: "", config.MCMPTokensKey: ""}
	}
	if len(read.Secrets) > 0 {
		l.secret = &read.Secrets[0]
	}
	if read.Taken[config.AdminTokensKey] {
		var lines []string
		for _, t := range read.Admin {
			line := t.Name + " " + t.Role + " " + l.ifKeyed(hex.EncodeToString(t.Hash[:]))
			if t.Balancer != "" { // other lines must have the same digest as in earlier releases
				line += " " + t.Balancer
			}
			lines = append(lines, line)
		}
		l.contents[config.AdminTokensKey] = joinAsSet(lines)
	}
	if read.Taken[config.MCMPTokensKey] {
		tokens := joinAsSet(read.MCMP)
		l.contents[config.MCMPTokensKey] = strconv.Itoa(strings.Count(tokens, "\n")+1) + " " + l.ifKeyed(tokens) + boundBalancers(read.MCMP)
	}
	if secret, err := ajpSecret(cfg); err == nil {
		l.contents[config.AJPSecretKey] = strconv.FormatBool(secret != "") + " " + l.ifKeyed(secret)
	}
	values := cfg.Values(comparedSettings...)
	values[healthHeadersKey] = l.ifKeyed(values[healthHeadersKey])
	maps.Copy(values, l.contents)
	if len(cfg.Traffic.Listeners) == 0 {
		maps.DeleteFunc(values, func(key, _ string) bool { return key != config.AdminTokensKey && key != config.MCMPTokensKey })
	}
	if len(cfg.MCMP.Listeners) == 0 {
		delete(values, config.MCMPTokensKey)
	}
	digests := raftnode.Digests{ByKey: values}
	var macKey []byte
	if l.secret != nil {
		digests.Secret, macKey = l.secret.String(), l.secret[:]
	}
	for key, value := range values {
		mac := hmac.New(sha256.New, macKey)
		mac.Write([]byte("quorate local setting v1\x00" + key + "\x00" + value))
		values[key] = hex.EncodeToString(mac.Sum(nil)[:8])
	}
	l.published.Store(&digests)
}

// ifKeyed returns a confidential value if the digests are keyed, and otherwise "". A cluster that uses
// only cluster.tls has no secret, and an unkeyed digest would allow guesses to be tested.
func (l *Digests) ifKeyed(value string) string {
	if l.secret == nil {
		return ""
	}
	return value
}

// boundBalancers lists the balancers that the lines of mcmp.tokens_file name, which are not confidential.
func boundBalancers(lines []string) string {
	var names []string
	for _, text := range lines {
		if line, err := workertoken.Parse(text); err == nil && line.Balancer != "" {
			names = append(names, line.Balancer)
		}
	}
	return joinAsSet(names)
}

// joinAsSet joins lines so that their order and repetitions do not matter.
func joinAsSet(lines []string) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(lines))), "\n")
}

// Published returns the digests from the last call of Update. It is safe for concurrent use.
func (l *Digests) Published() *raftnode.Digests { return l.published.Load() }
