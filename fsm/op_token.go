package fsm

import (
	"strconv"
	"strings"
)

// OpToken adds or revokes a Token. See AddToken and RevokeToken.
const OpToken Op = 23

// EventToken is the name of OpToken and of its events.
const EventToken = "TOKEN"

var tokenOp = operation{
	name:        EventToken,
	description: "token",
	since:       5,
	tooNew:      "replicated tokens are new: " + upgradeAdvice,
	validate:    (*State).validateToken,
	apply:       applier.applyToken,
	payload: &payloadOf[Token]{
		fields:   tokenFields,
		field:    func(c *Command) **Token { return &c.Token },
		estimate: func(*Token) int { return 0 }, // schema version 5 does not count a token toward the size limit
	},
}

// AddToken returns the command that adds a token, which must have a role. The caller adds By and Reason.
func AddToken(token Token) Command { return Command{Op: OpToken, Token: &token} }

// RevokeToken returns the command that revokes a token. The caller adds By and Reason.
func RevokeToken(name string) Command { return Command{Op: OpToken, Token: &Token{Name: name}} }

func (s *State) validateToken(c *Command) string {
	if c.Token == nil {
		return "No token"
	}
	isDeploy, hasBalancer := c.Token.Role == "deploy", c.Token.Balancer != ""
	if isDeploy != hasBalancer || (isDeploy && s.Schema() < deployTokenSchema) {
		return "The role is unknown"
	}
	return tokenFields.check(c.Token)
}

// applyToken applies OpToken.
func (t applier) applyToken() {
	token := *t.c.Token
	_, exists := t.findToken(token.Name)
	isRevocation := token.Role == ""
	if !isRevocation && !exists && len(t.tokens) == maxTokens {
		t.dropExpiredTokens(t.Time())
	}
	var detail string
	switch {
	case isRevocation && !exists:
		t.reject("there is no token " + token.Name)
		return
	case isRevocation:
		detail = token.Name + " revoked"
	case exists:
		t.reject("the token " + token.Name + " already exists: revoke it, or choose another name")
		return
	case len(t.tokens) == maxTokens:
		t.reject("there are " + strconv.Itoa(maxTokens) + " tokens, which is the limit: revoke one first")
		return
	default:
		token.Since = t.timestamp()
		token.By = t.c.By
		detail = token.Name + " added with the " + token.Role + " role"
	}
	if token.Balancer != "" {
		detail += " for the balancer " + token.Balancer
	}
	t.putToken(&token)
	t.addEvent(Event{Detail: strings.TrimSpace(detail + " " + quoteReason(t.c.Reason))})
}
