package admin

import (
	"context"

	"github.com/quorate/quorate/fsm"
)

// withDefaults fills in the callbacks that were added after the first release, so that callers
// written for that release keep working.
func withDefaults(c Config) Config {
	if c.Traffic == nil {
		c.Traffic = func(context.Context) TrafficHistory { return TrafficHistory{} }
	}
	if c.Failed == nil {
		c.Failed = func(*fsm.Command) []fsm.JVMRoute { return nil }
	}
	o := &c.Operate
	if o.Unconfirmed == nil {
		o.Unconfirmed = func(context.Context, uint64) []string { return []string{} }
	}
	if o.Unmet == nil {
		o.Unmet = func(*fsm.Settings) []string { return nil }
	}
	if o.Doubts == nil {
		o.Doubts = func(*fsm.State, []fsm.Command) []string { return nil }
	}
	if o.Fixed.Add == nil {
		o.Fixed.Add = func(context.Context, []byte, bool, string, string) (Added, error) {
			return Added{}, &Refused{Detail: "this server does not support static workers"}
		}
	}
	if o.Fixed.Arrange == nil {
		o.Fixed.Arrange = func([]byte, *fsm.State, *fsm.Settings) ([]fsm.Command, []SettingChange, error) { return nil, nil, nil }
	}
	if o.Fixed.Together == nil {
		o.Fixed.Together = func(ctx context.Context, _ *fsm.State, commands []fsm.Command, by, source string, dry bool) (index uint64, err error) {
			for _, cmd := range commands {
				if dry || err != nil {
					break
				}
				cmd.Origin = fsm.FromOperator
				cmd.Replica = o.Replica
				cmd.Source = source
				cmd.By = by
				_, index, err = o.Propose(ctx, cmd)
			}
			return index, err
		}
	}
	return c
}
