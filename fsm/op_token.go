package fsm

import (
	"strconv"
	"strings"
)

// applyToken applies OpToken.
func (t applier) applyToken() {
	token := *t.c.Token
	_, exists := t.findToken(token.Name)
	detail := token.Name + " revoked"
	switch {
	case token.Role == "" && !exists:
		t.reject("there is no token " + token.Name)
		return
	case token.Role == "":
	case exists:
		t.reject("the token " + token.Name + " already exists: revoke it, or choose another name")
		return
	case len(t.tokens) == maxTokens:
		t.reject("there are " + strconv.Itoa(maxTokens) + " tokens, which is the limit: revoke one first")
		return
	default:
		token.Since, token.By, detail = t.timestamp(), t.c.By, token.Name+" added with the "+token.Role+" role"
	}
	t.putToken(&token)
	t.addEvent(Event{Detail: strings.TrimSpace(detail + " " + quoteReason(t.c.Reason))})
}
