package localcluster

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/internal/endpoint"
)

// controlClient sends requests to admin and MCMP listeners.
var controlClient = &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32}}

// CloseIdle closes the idle connections to admin and MCMP listeners.
func CloseIdle() { controlClient.CloseIdleConnections() }

// Do implements endpoint.Client. It returns a *Refusal if the status is not 200.
func (r *Replica) Do(ctx context.Context, request endpoint.Request) ([]byte, error) {
	message, err := request.HTTP(ctx, "http://"+r.Admin)
	if err != nil {
		return nil, err
	}
	return sendToAdmin(message)
}

func sendToAdmin(request *http.Request) ([]byte, error) {
	request.Header.Set("X-Quorate-Request", "1")
	resp, err := controlClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		return nil, &Refusal{resp.StatusCode, strings.TrimSpace(string(body))}
	}
	return body, err
}

// Order is like Do for a change that is spelled out, as tests of the HTTP interface need.
func (r *Replica) Order(ctx context.Context, method, path, body string) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+r.Admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	_, err = sendToAdmin(request)
	return err
}

// Refusal is the error for a response of the admin listener whose status is not 200.
type Refusal struct {
	Status int
	Text   string
}

func (r *Refusal) Error() string { return fmt.Sprintf("%d %s", r.Status, r.Text) }

// JSON sends a GET request for path to the admin listener and decodes the response.
func (r *Replica) JSON(ctx context.Context, path string, into any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.Admin+path, nil)
	if err != nil {
		return err
	}
	body, err := sendToAdmin(request)
	if err != nil {
		return fmt.Errorf("%s%s: %w", r.Admin, path, err)
	}
	return json.Unmarshal(body, into)
}

// Backup returns the file that `quorate backup` writes.
func (r *Replica) Backup(ctx context.Context) ([]byte, error) {
	return r.Do(ctx, api.GetBackup.Request(endpoint.None{}))
}

// Status returns the data that `quorate status` shows.
func (r *Replica) Status(ctx context.Context) (*api.Status, error) {
	s, _, err := api.GetStatus.Call(ctx, r, api.AtRequest{})
	return &s, err
}

// Problems formats the problems of a Status on one line.
func Problems(list []api.Problem) string {
	var all []string
	for _, p := range list {
		all = append(all, strings.TrimSpace(p.Code+" "+p.Replica)+": "+p.Detail)
	}
	return strings.Join(all, "; ")
}

// Workers returns the data that `quorate workers` shows.
func (r *Replica) Workers(ctx context.Context) ([]api.Worker, error) {
	w, _, err := api.ListWorkers.Call(ctx, r, api.AtRequest{})
	return w.Workers, err
}

// Worker returns the replica's view of the named worker, or nil if the worker is not registered.
func (r *Replica) Worker(ctx context.Context, name string) (*api.Worker, error) {
	all, err := r.Workers(ctx)
	for i := range all {
		if all[i].Route == name {
			return &all[i], err
		}
	}
	return nil, err
}

// Metric returns the sum of a metric's samples whose labels contain all of the given strings. It
// returns 0 if no sample matches.
func (r *Replica) Metric(ctx context.Context, name string, having ...string) (sum float64, err error) {
	text, err := r.Do(ctx, api.GetMetrics.Request(endpoint.None{}))
	if err != nil {
		return 0, err
	}
	scan := bufio.NewScanner(bytes.NewReader(text))
lines:
	for scan.Scan() {
		series, value, ok := strings.Cut(scan.Text(), " ")
		if base, _, _ := strings.Cut(series, "{"); !ok || base != name {
			continue
		}
		for _, label := range having {
			if !strings.Contains(series, label) {
				continue lines
			}
		}
		v, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return 0, fmt.Errorf("%s: %w", scan.Text(), err)
		}
		sum += v
	}
	return sum, scan.Err()
}

// Run runs a quorate CLI command against this replica.
func (r *Replica) Run(args ...string) (code int, stdout, stderr string, err error) {
	var out, complaints strings.Builder
	end := slices.Index(args, "--")
	if end < 0 {
		end = len(args)
	}
	cmd := exec.Command(r.cluster.Program, slices.Concat(args[:end], []string{"--addr", r.Admin}, args[end:])...)
	cmd.Stdout, cmd.Stderr = &out, &complaints
	if err := cmd.Run(); err != nil {
		if _, ended := errors.AsType[*exec.ExitError](err); !ended {
			return 0, "", "", err
		}
	}
	return cmd.ProcessState.ExitCode(), out.String(), complaints.String(), nil
}

// Answer is a replica's reply to an MCMP message.
type Answer struct {
	Status int
	Type   string // the error type: SYNTAX, MEM or GENERAL
	Age    string // the Age header in seconds; set if the replica has no quorum and the reply may be stale
	Body   string
	Took   time.Duration
}

func (a Answer) String() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s %s", a.Status, a.Type, a.Body))
}

// Send sends one MCMP message to the listener at address. target is "/" or "/*". A status other
// than 200 is not an error.
func Send(ctx context.Context, address, command, target, body string) (Answer, error) {
	return SendBy(ctx, controlClient, address, command, target, body)
}

// SendBy is like Send, but uses the given HTTP client, for example one on an in-memory network.
func SendBy(ctx context.Context, by *http.Client, address, command, target, body string) (Answer, error) {
	began := time.Now()
	r, err := http.NewRequestWithContext(ctx, command, "http://"+address+target, strings.NewReader(body))
	if err != nil {
		return Answer{}, err
	}
	resp, err := by.Do(r)
	if err != nil {
		return Answer{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return Answer{}, err
	}
	return Answer{
		Status: resp.StatusCode, Type: resp.Header.Get("Type"), Age: resp.Header.Get("Age"),
		Body: string(text), Took: time.Since(began),
	}, nil
}
