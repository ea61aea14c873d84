package fsm

// This file has an effect only in schema versions 8 and 9.
//
// A context of a worker has one drain or hold. If that is an operator's when the worker's version loses a
// rollout, it remains the operator's, and also records the loss. What would end the rollout's hold then
// ends only that record.

// hiddenLossSchema is the schema version from which a hold records the loss that it hides.
const hiddenLossSchema = 8

// A loss is how and when a version has lost a rollout. The zero value means that it has not.
type loss struct {
	defeat
	since int64 // leader time, Unix ms
}

// rolloutHold returns h if a rollout has set it, or else the rollout's hold that h hides, if there is one.
func (h Hold) rolloutHold() (_ Hold, hasLost bool) {
	if h.hidden != (loss{}) {
		return h.hidden.hold(h.hidden.since), true
	}
	return h, h.IsByRollout()
}

// withHiddenLoss returns h with a record of l, if h is an operator's.
func (s *State) withHiddenLoss(h Hold, l loss) Hold {
	isOperators := h.Mode != HoldNone && !h.IsByRollout()
	if s.Schema() >= hiddenLossSchema && isOperators && h.hidden.defeat != l.defeat {
		h.hidden = l
	}
	return h
}

// hiddenLossAfter returns the loss that the command's hold hides if it replaces old. Only a restore changes it.
func (t applier) hiddenLossAfter(old Hold) loss {
	switch restored := t.c.marks.hidden; {
	case !t.isRestoring() || restored == old.hidden.defeat:
		return old.hidden
	case restored.mode == HoldNone:
		return loss{}
	default:
		return loss{restored, t.timestamp()}
	}
}

// rolloutHolds returns the holds of rollouts in i, including the hidden ones. The Intent can be nil.
func (i *Intent) rolloutHolds() (list []ContextHold) {
	if i == nil {
		return nil
	}
	for _, h := range i.Contexts {
		if hold, hasLost := h.Hold.rolloutHold(); hasLost {
			list = append(list, ContextHold{h.Alias, h.Path, hold})
		}
	}
	return list
}

// endRolloutHolds removes the selected holds of rollouts from i, which must be a copy. It returns those that
// were in effect, and whether i has changed, which it also does if a hidden one ends.
func (i *Intent) endRolloutHolds(isSelected func(ContextHold) bool) (ended []ContextHold, hasChanged bool) {
	var kept []ContextHold
	for _, h := range i.Contexts {
		if hold, hasLost := h.Hold.rolloutHold(); hasLost && isSelected(ContextHold{h.Alias, h.Path, hold}) {
			hasChanged = true
			if h.Hold.IsByRollout() {
				ended = append(ended, h)
				continue
			}
			h.Hold.hidden = loss{}
		}
		kept = append(kept, h)
	}
	i.Contexts = kept
	return ended, hasChanged
}
