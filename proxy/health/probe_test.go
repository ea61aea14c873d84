package health

import (
	"io"
	"testing"
)

func TestOnlyAPromptRefusalCanBeDueToTheVirtualHost(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want bool
	}{
		"failed handshake": {&handshakeError{io.EOF}, true},
		"late handshake":   {&responseTimeoutError{&handshakeError{io.EOF}}, false},
		"client error":     {&AnswerError{kind: clientError}, true},
		"server error":     {&AnswerError{kind: unhealthy}, false},
	} {
		if got := hostRejected(c.err); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
