package whatif

import (
	"cmp"

	"github.com/quorate/quorate/fsm"
)

// KeepAdvice ends the refusal of a drain or hold that leaves too few workers.
const KeepAdvice = "; start, repair or release another worker first, or lower --keep"

// tooFewWorkers enforces --keep. The state machine counts the workers again, in case of concurrent commands, but
// does not know the rules.
func tooFewWorkers(c *Change) []finding {
	if c.Keep == 0 {
		return nil
	}
	command := c.Commands[0]
	command.Origin = fsm.FromOperator
	_, result := fsm.Preview(c.Before, command)
	if why := cmp.Or(c.Health.CheckKeep(&command, c.Keep, c.Without), result.Mess); why != "" {
		return objection("%s", why+KeepAdvice)
	}
	return nil
}
