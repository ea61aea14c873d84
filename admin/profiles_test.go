package admin

import (
	"context"
	"io"
	"net/http"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/pprof/profile"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
	"github.com/quorate/quorate/test/apitest"
)

const longMutexProfile = "/api/v1/profiles/mutex?seconds=300"

func TestEachProfileHasItsKindOfSamples(t *testing.T) {
	a := newTestAPI(t, nil)
	for target, want := range map[string]string{
		"cpu?seconds=1": "cpu", "mutex?seconds=1": "delay", "heap": "inuse_space", "goroutine": "goroutine",
	} {
		p, err := profile.Parse(a.Call("GET /api/v1/profiles/"+target, "").WantStatus(200).Body)
		if err != nil {
			t.Fatalf("%s: %v", target, err)
		}
		apitest.WantEqual(t, "the samples of "+target, p.SampleType[len(p.SampleType)-1].Type, want)
		if period := time.Duration(p.DurationNanos); strings.Contains(target, "seconds") && period < 900*time.Millisecond {
			t.Errorf("%s covers %s", target, period)
		}
	}
}

func TestProfileDurationIsLimited(t *testing.T) {
	a := newTestAPI(t, nil)
	for _, seconds := range []string{"0", "-1", "301", "1m"} {
		a.Call("GET /api/v1/profiles/cpu?seconds="+seconds, "").WantError(400, "seconds")
	}
	_, most := endpoint.Fields(reflect.TypeFor[api.ProfileRequest]())[0].Range()
	apitest.WantEqual(t, "the limit in the tag", most, api.MaxProfileSeconds)
}

// waitForMutexSampling waits until a mutex profile has started or ended.
func waitForMutexSampling(t *testing.T, want bool) {
	t.Helper()
	for deadline := time.Now().Add(20 * time.Second); (runtime.SetMutexProfileFraction(-1) > 0) != want; time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("mutex sampling did not become %t", want)
		}
	}
}

// startLongProfile starts a mutex profile with the token "admin". The channel receives the body of
// the response, or the client's error.
func startLongProfile(ctx context.Context, t *testing.T, s *Server) <-chan string {
	t.Helper()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr().String()+longMutexProfile, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Close = true
	r.Header.Set("Authorization", "Bearer admin")
	result := make(chan string, 1)
	go func() {
		resp, err := http.DefaultClient.Do(r)
		if err != nil {
			result <- err.Error()
			return
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		result <- string(body)
	}()
	waitForMutexSampling(t, true)
	return result
}

func TestProfileExcludesASecondOneUntilItsClientLeaves(t *testing.T) {
	s := runServer(t, withTokens)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	startLongProfile(ctx, t, s)
	code, body := requestWithToken(t, "GET", "http://"+s.Addr().String()+longMutexProfile, "admin")
	apitest.WantEqual(t, "the status of the second profile", code, http.StatusConflict)
	apitest.WantContains(t, body, `"code":"profile_running"`)
	leave()
	waitForMutexSampling(t, false)
}

func TestProfileEndsWhenItsTokenIsRevoked(t *testing.T) {
	s := runServer(t, withTokens)
	result := startLongProfile(t.Context(), t, s)
	if err := s.SetTokens([]Token{tokenOf("other", "admin")}); err != nil {
		t.Fatal(err)
	}
	waitForMutexSampling(t, false)
	apitest.WantContains(t, <-result, `"code":"unauthorized"`)
}

func TestProfileDoesNotDelayShutdown(t *testing.T) {
	s := runServer(t, withTokens)
	result := startLongProfile(t.Context(), t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if err := s.http.Shutdown(ctx); err != nil {
		t.Fatalf("the shutdown waited for the profile: %v", err)
	}
	apitest.WantContains(t, <-result, "the replica is shutting down")
}
