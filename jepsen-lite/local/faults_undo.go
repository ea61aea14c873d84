package local

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/internal/localcluster"
)

func requireOneVersion(c Config) error {
	if c.Old != "" {
		return errors.New("requires the same version on all replicas")
	}
	return nil
}

// changeAndUndo checks that at most one of two changes with the same if_index succeeds, that a revert undoes
// it, and that a restore does not revive a revoked token.
func (l *localRunner) changeAndUndo(ctx context.Context) (string, error) {
	const who = "the settings"
	defer l.pauseOperator(ctx)()
	r, name := l.replicas[l.rng.IntN(len(l.replicas))], fmt.Sprint("token", l.rng.Uint32())
	var before, after admin.SharedKeys
	var tokens admin.Tokens
	hasToken := func() bool {
		return slices.ContainsFunc(tokens.Tokens, func(t admin.TokenInfo) bool { return t.Name == name })
	}
	// setToken repeats a request until it has had its effect, because the response can be lost.
	setToken := func(path, fields string, want bool) error {
		return localcluster.Wait(ctx, "a change of "+name, func() error {
			err := l.sendOrderTo(ctx, r, order{"token " + name, http.MethodPost, path, fmt.Sprintf(`{"name": %q%s}`, name, fields)})
			if listed := r.JSON(ctx, "/api/v1/tokens", &tokens); listed != nil || hasToken() != want {
				return errors.Join(errors.New("the list does not show it"), err, listed)
			}
			return nil
		})
	}
	if err := errors.Join(setToken("/api/v1/tokens", `, "role": "view"`, true), r.JSON(ctx, "/api/v1/settings", &before)); err != nil {
		return who, err
	}
	restore, err := l.backUp(ctx)
	if err != nil {
		return who, err
	}
	var results [2]error
	var both sync.WaitGroup
	for i := range results {
		via := l.replicas[i%len(l.replicas)]
		both.Go(func() { // this setting has no effect on routing
			results[i] = l.sendOrderTo(ctx, via, order{"pipeline", http.MethodPost, fmt.Sprint("/api/v1/settings?if_index=", before.Index),
				fmt.Sprintf(`{"shared": {"recalculation_interval": "%ds"}}`, 6+i)})
		})
	}
	_, err = l.killLeader(ctx)
	if both.Wait(); results[0] == nil && results[1] == nil {
		return who, errors.New("two changes with the same if_index have succeeded")
	}
	if err = errors.Join(err, setToken("/api/v1/tokens/revoke", "", false), localcluster.Wait(ctx, "the revert", func() error {
		return l.sendOrderTo(ctx, r, order{"revert", http.MethodPost, fmt.Sprint("/api/v1/settings?revert_to=", before.Index), ""})
	}), r.JSON(ctx, "/api/v1/settings", &after)); err != nil {
		return who, err
	}
	if !slices.EqualFunc(before.Keys, after.Keys, func(a, b admin.SharedKey) bool { return a.Value == b.Value }) {
		return who, errors.New("the revert has not restored the settings")
	}
	if err = errors.Join(restore(), r.JSON(ctx, "/api/v1/tokens", &tokens)); err == nil && hasToken() {
		err = errors.New("the restore has revived a revoked token")
	}
	return who, err
}
