package api

import (
	"strings"
	"time"
	"unicode"

	"github.com/quorate/quorate/internal/workertoken"
)

// Tokens is the response to GET /api/v1/tokens.
type Tokens struct {
	Tokens []TokenInfo `json:"tokens"` // the tokens of the cluster and of this replica's file
	// Required is false if this replica has no `admin.tokens_file`, and so checks no tokens.
	Required bool `json:"required"`
}

// TokenInfo describes a token without its secret.
type TokenInfo struct {
	Name     string     `json:"name"`      // the name of the token
	Role     string     `json:"role"`      // `view`, `deploy`, `drain` or `admin`
	File     bool       `json:"file"`      // it is in this replica's `admin.tokens_file`
	Added    *time.Time `json:"added"`     // when it was added; null for a token of the file
	By       string     `json:"by"`        // who added it; empty for a token of the file
	Expires  *time.Time `json:"expires"`   // when it expires; null if it does not
	LastUsed *time.Time `json:"last_used"` // its last use since the replicas started; null if there was none

	Balancer string `json:"balancer,omitempty"` // the balancer of a token with the `deploy` role
}

// TokenChange is the response to adding or revoking a token.
type TokenChange struct {
	Name        string   `json:"name"`            // the name of the token
	Token       string   `json:"token,omitempty"` // the new token, which is not stored; absent after a revocation
	Index       uint64   `json:"index"`           // the log index of the change
	Required    bool     `json:"required"`        // false if this replica has no `admin.tokens_file`, and so checks no tokens
	Unconfirmed []string `json:"unconfirmed"`     // the replicas that are [not known to have applied](#unconfirmed-changes) the change

	Warning string `json:"warning,omitempty"` // why the new token is probably not what was intended
}

// maxTokenLifetime is ten years, in seconds.
const maxTokenLifetime = 10 * 365 * 24 * 3600

// AddTokenRequest is the request to create a token.
type AddTokenRequest struct {
	Name     string  `json:"name" required:"true"`                                // the name of the token: one word of at most 100 bytes
	Role     string  `json:"role" required:"true" enum:"view,deploy,drain,admin"` // the [role](security.md#authentication-and-roles) of the token
	Balancer string  `json:"balancer,omitempty"`                                  // the balancer that the token can change; required for the `deploy` role, and only allowed there
	Lifetime float64 `json:"lifetime,omitempty"`                                  // in seconds; by default, the token does not expire
	Reason   string  `json:"reason,omitempty"`
}

func (q *AddTokenRequest) Validate() error {
	isInvisible := func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsPrint(r) }
	switch {
	case q.Name == "" || len(q.Name) > 100 || strings.ContainsFunc(q.Name, isInvisible):
		return InvalidField("name", "name is %q: must be one word of at most 100 bytes", q.Name)
	case !IsRole(q.Role):
		return InvalidField("role", "role is %q: must be view, deploy, drain or admin", q.Role)
	case q.Lifetime < 0 || q.Lifetime > maxTokenLifetime:
		return InvalidField("lifetime", "lifetime is %v: must be 0 to %d seconds", q.Lifetime, maxTokenLifetime)
	}
	if err := CheckTokenBalancer(q.Role, q.Balancer); err != nil {
		return err
	}
	return checkReason(q.Reason)
}

func IsRole(name string) bool { return RoleRank[name] > 0 || name == RoleDeploy }

// CheckTokenBalancer returns an error unless a token has a valid balancer if, and only if, it has the deploy role.
func CheckTokenBalancer(role, balancer string) error {
	switch {
	case role == RoleDeploy && balancer == "":
		return InvalidField("balancer", "the deploy role requires a balancer")
	case role != RoleDeploy && balancer != "":
		return InvalidField("balancer", "the %s role applies to all balancers: omit the balancer, or use the deploy role", role)
	case balancer != "" && !workertoken.IsBalancerName(balancer):
		return InvalidField("balancer", "balancer is %q: %s", balancer, workertoken.BalancerNameRule)
	}
	return nil
}

// RevokeTokenRequest is the request to revoke a token.
type RevokeTokenRequest struct {
	Name   string `json:"name" required:"true"` // the name of the token
	Reason string `json:"reason,omitempty"`
}

func (q *RevokeTokenRequest) Validate() error { return checkReason(q.Reason) }
