package errorrate

import (
	"fmt"
	"testing"

	"github.com/quorate/quorate/internal/worker/outcome"
)

func TestJudge(t *testing.T) {
	type counts = outcome.Counts
	const (
		served, notFound            = outcome.Served, outcome.ClientError
		failed, abandoned, noWorker = outcome.WorkerError, outcome.Abandoned, outcome.NoWorker
	)
	for name, c := range map[string]struct {
		primary, background, exempt counts
		facts                       Minute
		want                        string
	}{
		"idle":        {want: "fine: 0 of 0 unknown"},
		"four errors": {primary: counts{failed: 4}, want: "fine: 4 of 4 worker_error, bad"},
		"five errors": {primary: counts{failed: 5, served: 495}, want: "affected: 5 of 500 worker_error"},
		"below 1%":    {primary: counts{failed: 5, served: 496}, want: "fine: 5 of 501 worker_error"},
		"nine errors": {primary: counts{failed: 9}, want: "affected: 9 of 9 worker_error, bad"},
		"ten errors":  {primary: counts{failed: 10, served: 190}, want: "failing: 10 of 200 worker_error, bad"},
		"below 5%":    {primary: counts{failed: 10, served: 191}, want: "affected: 10 of 201 worker_error"},
		"was failing": {primary: counts{failed: 5, served: 195}, facts: Minute{WasFailing: true}, want: "failing: 5 of 200 worker_error"},
		"old release": {facts: Minute{Unclassified: Sample{OK: 5, Failed: 10}}, want: "failing: 10 of 15 unknown, bad"},

		"behind assets":       {primary: counts{failed: 10}, background: counts{served: 5000}, want: "failing: 10 of 10 worker_error, bad"},
		"behind a scanner":    {primary: counts{failed: 10, notFound: 5000}, want: "failing: 10 of 10 worker_error, bad"},
		"behind exempt calls": {primary: counts{failed: 10}, exempt: counts{served: 5000}, want: "failing: 10 of 10 worker_error, bad"},
		"a few images fail":   {background: counts{failed: 20, served: 5000}, want: "fine: 20 of 5020 worker_error"},
		"all images fail":     {primary: counts{served: 50}, background: counts{failed: 50}, want: "failing: 50 of 100 worker_error, bad"},
		"all images hang":     {background: counts{abandoned: 50}, want: "failing: 50 of 50 abandoned, bad"},

		"one tab polls":        {primary: counts{abandoned: 4}, want: "affected: 4 of 4 abandoned, bad"},
		"two calls hang":       {primary: counts{abandoned: 2}, background: counts{served: 99}, want: "affected: 2 of 2 abandoned, bad"},
		"one call hangs":       {primary: counts{abandoned: 1}, want: "fine: 1 of 1 abandoned, bad"},
		"one call each minute": {primary: counts{abandoned: 1}, background: counts{served: 99}, facts: Minute{BadMinutes: 5}, want: "affected: 1 of 1 abandoned, bad"},
		"polls beside a page":  {primary: counts{abandoned: 4, served: 1}, want: "fine: 0 of 5 unknown"},
		"errors beside a hang": {primary: counts{abandoned: 1, failed: 3}, want: "fine: 3 of 4 worker_error, bad"},
		"a few users leave":    {primary: counts{abandoned: 5, served: 96}, want: "fine: 0 of 101 unknown"},
		"polls beside pages":   {primary: counts{abandoned: 90, served: 10}, want: "affected: 90 of 100 abandoned"},
		"all callers give up":  {primary: counts{abandoned: 91, served: 10}, background: counts{served: 99}, want: "failing: 91 of 101 abandoned, bad"},
		"a hang has begun":     {primary: counts{abandoned: 10, served: 10}, facts: Minute{Unanswered: 10, Answered: 1}, want: "failing: 10 of 20 abandoned"},
		"callers still wait":   {primary: counts{served: 5}, facts: Minute{Unanswered: 20}, want: "failing: 20 of 25 no_response"},
		"pages hang":           {primary: counts{outcome.Hung: 10, served: 90}, want: "failing: 10 of 100 hung, bad"},
		"errors beside polls":  {primary: counts{failed: 10, abandoned: 50, served: 40}, want: "failing: 10 of 100 worker_error, bad"},

		"expected failures": {exempt: counts{failed: 50, abandoned: 50}, want: "fine: 0 of 100 unknown"},
		"exempt, no worker": {exempt: counts{failed: 50, noWorker: 10}, want: "failing: 10 of 60 no_worker, bad"},
		"a worker is back":  {primary: counts{noWorker: 50}, facts: Minute{HasWorker: true}, want: "affected: 50 of 50 no_worker, bad"},

		"ten in a row":         {primary: counts{failed: 1}, background: counts{served: 99}, facts: Minute{Streak: 10}, want: "failing: 1 of 1 worker_error, bad"},
		"a success ends a row": {primary: counts{failed: 1, served: 1}, facts: Minute{Streak: 10}, want: "fine: 1 of 2 worker_error, bad"},
		"four bad minutes":     {facts: Minute{BadMinutes: 4}, want: "fine: 0 of 0 unknown"},
		"five bad minutes":     {facts: Minute{BadMinutes: 5}, want: "affected: 0 of 0 unknown"},
	} {
		m := c.facts
		m.Requests = outcome.Classified{All: c.primary, Background: c.background, Exempt: c.exempt}
		m.Requests.All.Add(c.background)
		m.Requests.All.Add(c.exempt)
		v := Judge(&m)
		got := fmt.Sprintf("%s: %d of %d %s", v.Level, v.Errors, v.Requests, v.Cause)
		if v.IsBadMinute {
			got += ", bad"
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
