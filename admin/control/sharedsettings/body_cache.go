package sharedsettings

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/config"
)

// bodyLifetime is long enough for the pause between two steps of one request.
const bodyLifetime = 5 * time.Second

// Bodies checks and plans the configurations in request bodies. Each step of a request receives the text,
// and parsing thousands of rules is slow, so it briefly caches the last one. It is safe for concurrent use.
type Bodies struct {
	last    atomic.Pointer[body]
	uses    atomic.Int64
	parseMu sync.Mutex // parsing can need 50 times the size of the text, so requests take turns
}

// A body is a parsed configuration, which must not be modified.
type body struct {
	*config.Config
	text       []byte
	checkRules func() error
}

func newBody(conf *config.Config, text []byte) *body {
	return &body{conf, text, sync.OnceValue(func() error { return checkRules(conf) })}
}

func (b *Bodies) load(text []byte) (*body, error) {
	defer b.keepLast()
	if last := b.last.Load(); last != nil && bytes.Equal(last.text, text) {
		return last, nil
	}
	b.parseMu.Lock()
	defer b.parseMu.Unlock()
	b.last.Store(nil) // so that its memory can be reused
	conf, err := loadBody(text)
	if err != nil {
		return nil, err
	}
	loaded := newBody(conf, text)
	b.last.Store(loaded)
	return loaded, nil
}

// keepLast restarts the lifetime of the last body.
func (b *Bodies) keepLast() {
	uses := b.uses.Add(1)
	// Referring to the body here would keep it in memory after another has replaced it.
	time.AfterFunc(bodyLifetime, func() {
		if b.uses.Load() == uses {
			b.last.Store(nil)
		}
	})
}
