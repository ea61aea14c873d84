package local

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/cmd/quorate/app/localcluster"
	"github.com/quorate/quorate/internal/endpoint"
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
	if err := l.setToken(ctx, r, name, true); err != nil {
		return who, err
	}
	before, _, err := api.GetSettings.Call(ctx, r, api.AtRequest{})
	if err != nil {
		return who, err
	}
	restore, err := l.backUp(ctx)
	if err != nil {
		return who, err
	}
	index := fmt.Sprint(before.Index)
	if err := l.raceSettingsChanges(ctx, index); err != nil {
		return who, err
	}
	if err := l.setToken(ctx, r, name, false); err != nil {
		return who, err
	}
	revert := order{"revert", api.ChangeSettings.Request(api.SettingsRequest{RevertTo: &index})}
	if err := localcluster.Wait(ctx, "the revert", func() error { return l.sendOrderTo(ctx, r, revert) }); err != nil {
		return who, err
	}
	after, _, err := api.GetSettings.Call(ctx, r, api.AtRequest{})
	if err != nil {
		return who, err
	}
	if !slices.EqualFunc(before.Keys, after.Keys, func(a, b api.SharedKey) bool { return a.Value == b.Value }) {
		return who, errors.New("the revert has not restored the settings")
	}
	if err := restore(); err != nil {
		return who, err
	}
	revived, err := hasToken(ctx, r, name)
	if revived {
		err = errors.New("the restore has revived a revoked token")
	}
	return who, err
}

// raceSettingsChanges sends two changes with the same if_index while it kills the leader.
func (l *localRunner) raceSettingsChanges(ctx context.Context, ifIndex string) error {
	var results [2]error
	var both sync.WaitGroup
	for i := range results {
		via := l.replicas[i%len(l.replicas)]
		text := fmt.Appendf(nil, `{"shared": {"limits": {"workers": %d}}}`, 2000+i) // no run has that many workers
		change := order{"pipeline", api.ChangeSettings.Request(api.SettingsRequest{IfIndex: &ifIndex, Configuration: text})}
		both.Go(func() { results[i] = l.sendOrderTo(ctx, via, change) })
	}
	_, err := l.killLeader(ctx)
	both.Wait()
	if results[0] == nil && results[1] == nil {
		return errors.New("two changes with the same if_index have succeeded")
	}
	return err
}

// tokenBalancer is the balancer of the deploy tokens that setToken adds.
const tokenBalancer = "team"

// setToken adds or revokes a token. It repeats the request until it has had its effect, because the
// response can be lost.
func (l *localRunner) setToken(ctx context.Context, r *localcluster.Replica, name string, exists bool) error {
	request := api.RevokeToken.Request(api.RevokeTokenRequest{Name: name})
	if exists {
		request = api.AddToken.Request(api.AddTokenRequest{Name: name, Role: "deploy", Balancer: tokenBalancer})
	}
	return localcluster.Wait(ctx, "a change of "+name, func() error {
		notSent := l.sendOrderTo(ctx, r, order{"token " + name, request})
		listed, err := hasToken(ctx, r, name)
		if err != nil || listed != exists {
			return errors.Join(errors.New("the list does not show it"), notSent, err)
		}
		return nil
	})
}

func hasToken(ctx context.Context, r *localcluster.Replica, name string) (bool, error) {
	list, _, err := api.ListTokens.Call(ctx, r, endpoint.None{})
	return slices.ContainsFunc(list.Tokens, func(t api.TokenInfo) bool { return t.Name == name && t.Balancer == tokenBalancer }), err
}
