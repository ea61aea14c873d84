package localcluster

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/quorate/quorate/admin"
)

// asker asks admin and MCMP listeners.
var asker = &http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32}}

// CloseIdle closes the connections that are kept for further questions.
func CloseIdle() { asker.CloseIdleConnections() }

func (r *Replica) get(ctx context.Context, path string) (*http.Response, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.Admin+path, nil)
	if err != nil {
		return nil, err
	}
	resp, err := asker.Do(request)
	if err == nil && resp.StatusCode != http.StatusOK {
		resp.Body.Close()
		err = fmt.Errorf("%s%s: %s", r.Admin, path, resp.Status)
	}
	return resp, err
}

// Order asks the admin listener for a change, as an operator does. An answer other than 200 is an error.
func (r *Replica) Order(ctx context.Context, method, path, body string) error {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+r.Admin+path, strings.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("X-Quorate-Request", "1")
	resp, err := asker.Do(request)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = &Refusal{resp.StatusCode, strings.TrimSpace(string(text))}
	}
	return err
}

// Refusal is an answer other than 200 to an Order.
type Refusal struct {
	Status int
	Text   string
}

func (r *Refusal) Error() string { return fmt.Sprintf("%d %s", r.Status, r.Text) }

// JSON decodes the admin listener's answer to a GET of path.
func (r *Replica) JSON(ctx context.Context, path string, into any) error {
	resp, err := r.get(ctx, path)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(into)
}

// Status is what `quorate status` shows.
func (r *Replica) Status(ctx context.Context) (*admin.Status, error) {
	s := new(admin.Status)
	return s, r.JSON(ctx, "/api/v1/status", s)
}

// Problems names the problems of a Status in one line.
func Problems(list []admin.Problem) string {
	var all []string
	for _, p := range list {
		all = append(all, strings.TrimSpace(p.Code+" "+p.Replica)+": "+p.Detail)
	}
	return strings.Join(all, "; ")
}

// Workers is what `quorate workers` shows.
func (r *Replica) Workers(ctx context.Context) ([]admin.Worker, error) {
	var w admin.Workers
	err := r.JSON(ctx, "/api/v1/workers", &w)
	return w.Workers, err
}

// Worker is one worker as the replica sees it, nil if it knows none of that name.
func (r *Replica) Worker(ctx context.Context, name string) (*admin.Worker, error) {
	all, err := r.Workers(ctx)
	for i := range all {
		if all[i].Route == name {
			return &all[i], err
		}
	}
	return nil, err
}

// Metric is the sum of the samples of a metric whose labels hold all of having. It is 0
// without any.
func (r *Replica) Metric(ctx context.Context, name string, having ...string) (sum float64, err error) {
	resp, err := r.get(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	scan := bufio.NewScanner(resp.Body)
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

// Run runs a command of the program that asks this replica.
func (r *Replica) Run(args ...string) (code int, stdout, stderr string, err error) {
	var out, complaints strings.Builder
	cmd := exec.Command(r.cluster.Program, append(args, "--addr", r.Admin)...)
	cmd.Stdout, cmd.Stderr = &out, &complaints
	if err := cmd.Run(); err != nil {
		if _, ended := errors.AsType[*exec.ExitError](err); !ended {
			return 0, "", "", err
		}
	}
	return cmd.ProcessState.ExitCode(), out.String(), complaints.String(), nil
}

// Answer is what a replica said to one MCMP message.
type Answer struct {
	Status int
	Type   string // of an error: SYNTAX, MEM or GENERAL
	Age    string // not "": the replica has no quorum, and what it says may be this many seconds old
	Body   string
	Took   time.Duration
}

func (a Answer) String() string {
	return strings.TrimSpace(fmt.Sprintf("%d %s %s", a.Status, a.Type, a.Body))
}

// Send sends one MCMP message to the listener at address; target is "/" or "/*". An answer
// other than 200 is no error.
func Send(ctx context.Context, address, command, target, body string) (Answer, error) {
	return SendBy(ctx, asker, address, command, target, body)
}

// SendBy is Send by another client, such as one of a network in memory.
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
