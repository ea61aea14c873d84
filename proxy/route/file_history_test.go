package route

import (
	"testing"
	"testing/synctest"
	"time"
)

// visitWorker returns a visitor's request, and the decision that gives it to the named worker.
func (w *fixture) visitWorker(worker, path string) (*Request, *Decision) {
	f := pathRequest(path)
	f.Now = time.Now().UnixNano()
	for {
		d := Decide(w.table, f)
		d.Begin()
		d.End()
		if d.Node.Route == worker {
			d.NoteVisitor(f)
			return f, &d
		}
	}
}

// lend records that lender supplies a file that borrower lacks, and reports whether that has used up an excuse.
func (w *fixture) lend(lender, borrower, path string) (usesExcuse bool) {
	synctest.Sleep(time.Millisecond)
	f, d := w.visitWorker(borrower, path)
	return w.lendFor(f, d, lender)
}

func (w *fixture) lendFor(f *Request, d *Decision, lender string) (usesExcuse bool) {
	kind := FileKindOf(f.Path.Match)
	before := d.Context.files.excuses[kind].Load()
	lenders := w.table.LendersFor(f, d)
	lenders.NoteLoan(kind, new(lenders.DecideFor(w.table.Node(lender))))
	return d.Context.files.excuses[kind].Load() < before
}

func (w *fixture) wantUsedExcuse(t *testing.T, when, lender, borrower, path string, want bool) {
	t.Helper()
	if got := w.lend(lender, borrower, path); got != want {
		t.Errorf("%s: the loan of %s from %s to %s uses an excuse: %t", when, path, lender, borrower, got)
	}
}

func TestRecentPageOfAnotherWorkerExplainsAMissingFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 2)
		w.wantUsedExcuse(t, "without any page", "w2", "w1", "/shop/app.js", true)
		w.visitWorker("w1", "/shop")
		w.wantUsedExcuse(t, "after a page of the borrower", "w2", "w1", "/shop/app.js", true)
		w.visitWorker("w2", "/shop")
		w.wantUsedExcuse(t, "after a page of another worker", "w2", "w1", "/shop/app.js", false)
		f := pathRequest("/shop/app.js", "JSESSIONID=a.w1")
		f.Now = time.Now().UnixNano()
		hasUsedExcuse := w.lendFor(f, new(Decide(w.table, f)), "w2")
		if !hasUsedExcuse {
			t.Error("another worker's page explains the missing file of a session")
		}
		w.visitWorker("w1", "/shop")
		w.wantUsedExcuse(t, "after the borrower's second page", "w2", "w1", "/shop/app.js", true)

		w.lend("w1", "w2", "/shop/logo.png")
		w.wantUsedExcuse(t, "after a renamed image", "w2", "w1", "/shop/app.js", true)
		w.wantUsedExcuse(t, "after a renamed image", "w2", "w1", "/shop/logo.png", false)
		synctest.Sleep(time.Duration(pageLoadTime))
		w.wantUsedExcuse(t, "long after the last page", "w2", "w1", "/shop/logo.png", true)
	})
}

func TestRenamedFileOfOneNewWorkerExplainsTheMissingFilesOfTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 3)
		w.redeployShop(t, "w1")
		w.redeployShop(t, "w2")
		w.lend("w3", "w1", "/shop/old.js")
		w.wantUsedExcuse(t, "after a loan from an old worker", "w3", "w2", "/shop/old.js", true)

		w.lend("w1", "w3", "/shop/new.js")
		w.wantUsedExcuse(t, "after a renamed script", "w3", "w2", "/shop/old.js", false)
		w.wantUsedExcuse(t, "after a renamed script", "w3", "w2", "/shop/old.css", true)
		w.wantUsedExcuse(t, "for a script of the new version", "w1", "w2", "/shop/new.js", true)

		w.wantUsedExcuse(t, "for the worker with the renamed script", "w3", "w1", "/shop/old.js", true)
		synctest.Sleep(time.Duration(renamingTime))
		w.wantUsedExcuse(t, "long after the renamed script", "w3", "w2", "/shop/old.js", true)

		w.lend("w1", "w3", "/shop/new.js")
		w.redeployShop(t, "w2")
		w.wantUsedExcuse(t, "in the next deployment", "w3", "w2", "/shop/old.js", true)
	})
}

func TestLoanToANewerWorkerShowsNoRenaming(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 3)
		w.redeployShop(t, "w2") // in the previous deployment
		w.redeployShop(t, "w3")
		w.lend("w2", "w3", "/shop/lost.js")
		w.wantUsedExcuse(t, "after a loan from the younger old worker", "w1", "w3", "/shop/lost.js", true)
	})
}

func TestWorkerGetsItsTurnBackOnlyUntilItsVersionIsKnown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := startShops(t, 3)
		wantNext := func(when, want string) {
			t.Helper()
			if got := Decide(w.table, pathRequest("/shop")).Node.Route; got != want {
				t.Errorf("%s: the next request goes to %s, want %s", when, got, want)
			}
		}
		f, d := w.visitWorker("w2", "/shop/app.js")
		w.visitWorker("w3", "/shop/logo.png")
		w.lendFor(f, d, "w3")
		wantNext("after another request has taken a turn", "w1")
		for range firstExcuses - 1 {
			w.lend("w3", "w2", "/shop/app.js")
			wantNext("with an excuse", "w2")
		}
		w.lend("w3", "w2", "/shop/app.js")
		wantNext("without an excuse", "w3")

		w.visitWorker("w3", "/shop")
		w.wantUsedExcuse(t, "after a page of another worker", "w3", "w2", "/shop/site.css", false)
		wantNext("without a page", "w2")
		w.lend("w2", "w3", "/shop/new.css")
		w.lend("w3", "w2", "/shop/site.css")
		wantNext("after a renamed file", "w3")
	})
}
