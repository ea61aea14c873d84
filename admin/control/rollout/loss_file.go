package rollout

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/fsutil"
	"github.com/quorate/quorate/internal/worker/errorrate"
)

// A lossFile keeps the losses of the running deployments across a restart, because there may be no other
// replica that remembers them.
type lossFile struct {
	path      string
	log       *slog.Logger
	saved     []byte
	isFailing bool
}

// storedLosses are the losses of one deployment.
type storedLosses struct {
	Context fsm.Path         `json:"context"`
	ID      int64            `json:"id"`
	IsRoll  bool             `json:"is_roll"`
	Losses  []errorrate.Loss `json:"losses"`
}

// load returns the stored losses. There are none if the file cannot be read.
func (f *lossFile) load() map[trialID][]errorrate.Loss {
	var list []storedLosses
	data, err := os.ReadFile(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		data, err = json.Marshal(list)
	}
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	if err != nil {
		f.log.Warn("cannot read the workers that deployments have lost", "file", f.path, "error", err)
		return nil
	}
	f.saved = data
	losses := map[trialID][]errorrate.Loss{}
	for _, x := range list {
		losses[trialID{x.Context, x.ID, x.IsRoll}] = x.Losses
	}
	return losses
}

// save writes the list if it has changed. The order of the list does not matter.
func (f *lossFile) save(list []storedLosses) {
	slices.SortFunc(list, compareStored)
	data, err := json.Marshal(list)
	if err == nil && !bytes.Equal(data, f.saved) {
		err = fsutil.WriteAtomically(f.path, data)
	}
	if err == nil {
		f.saved = data
	} else if !f.isFailing {
		f.log.Warn("cannot save the workers that deployments have lost", "file", f.path, "error", err)
	}
	f.isFailing = err != nil
}

func compareStored(a, b storedLosses) int {
	return cmp.Or(cmp.Compare(a.Context, b.Context), cmp.Compare(a.ID, b.ID))
}
