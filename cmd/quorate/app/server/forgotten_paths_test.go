package server_test

import (
	"net/http"
	"testing"

	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/resyncfile"
	"github.com/quorate/quorate/test/servertest"
)

func TestForgottenPathIsUnavailableUntilItsWorkerReturns(t *testing.T) {
	dir := t.TempDir()
	forgotten := resyncfile.Content{Workers: []fsm.JVMRoute{"shop1"}, Paths: []fsm.Path{"/shop"}}
	if err := resyncfile.Write(dir, forgotten); err != nil {
		t.Fatal(err)
	}
	s := servertest.Start(t, "replica.data_dir="+dir)
	s.AddWorker(t, servertest.Worker{Name: "home1", Contexts: []string{"/"}})
	s.Get(t, "/about").Want(t, http.StatusOK)
	s.Get(t, "/shop/cart").Want(t, http.StatusServiceUnavailable)

	s.AddWorker(t, servertest.Worker{Name: "shop1", Contexts: []string{"/shop"}})
	s.Get(t, "/shop/cart").Want(t, http.StatusOK)
}
