package doctor

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/prometheus/common/expfmt"

	"github.com/quorate/quorate/admin/api"
	"github.com/quorate/quorate/admin/control/history/historyfile"
	"github.com/quorate/quorate/admin/control/sharedsettings"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/fsm"
	"github.com/quorate/quorate/internal/textfmt"
)

// WriteBundle writes a support bundle as a gzipped tar archive. It does not read key, token or
// secret files, and it masks the secrets in the settings.
func WriteBundle(ctx context.Context, w io.Writer, r *Replica) error {
	zipped := gzip.NewWriter(w)
	t := tar.NewWriter(zipped)
	asJSON := func(v func() any) func(io.Writer) error {
		return func(w io.Writer) error {
			e := json.NewEncoder(w)
			e.SetIndent("", "  ")
			return e.Encode(v())
		}
	}
	var historyErr error
	for _, file := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{"version.txt", r.WriteVersion},
		{"config.yaml", func(w io.Writer) error { return writeConfigWithoutSecrets(w, *r.LatestConfig) }},
		{"status.json", asJSON(func() any { return r.Status })},
		{"workers.json", asJSON(func() any { return r.Workers })},
		{"doctor.json", asJSON(func() any { return api.Findings{Findings: ExamineReplica(ctx, r)} })},
		{"hashes.json", asJSON(r.Hashes)},
		{"state.snapshot", fsm.NoValues.State(r.State).WriteSnapshot},
		{historyfile.BundleName, func(w io.Writer) error { historyErr = r.writeHistory(w); return nil }},
		{"history.txt", func(w io.Writer) error { return errors.Join(r.describeHistory(w), historyErr) }},
		{"metrics.txt", r.writeMetrics},
		{"files.txt", r.listFiles},
		{"goroutines.txt", func(w io.Writer) error { return pprof.Lookup("goroutine").WriteTo(w, 1) }},
	} {
		var b bytes.Buffer
		if err := file.write(&b); err != nil {
			fmt.Fprintf(&b, "\n%v\n", err) // continue: the other files may explain the error
		}
		if err := t.WriteHeader(&tar.Header{Name: r.Config.Replica.Name + "/" + file.name, Mode: 0o600, Size: int64(b.Len()), ModTime: time.Now()}); err != nil {
			return err
		}
		if _, err := t.Write(b.Bytes()); err != nil {
			return err
		}
	}
	if err := t.Close(); err != nil {
		return err
	}
	return zipped.Close()
}

// writeHistory writes the recent history, which includes the observations that were copied from other replicas.
func (r *Replica) writeHistory(w io.Writer) error {
	h, err := historyfile.Open(r.Config.Replica.DataDir)
	if err != nil {
		return err
	}
	defer h.Close()
	return h.ExportRecent(w, time.Now())
}

func (r *Replica) describeHistory(w io.Writer) error {
	_, err := fmt.Fprintf(w, "%s has the history of the last %s, up to %d log entries. Read it with: quorate replay report --dir BUNDLE\n",
		historyfile.BundleName, textfmt.Duration(historyfile.RecentAge), historyfile.RecentEntries)
	for _, note := range r.HistoryNotes {
		fmt.Fprintln(w, note)
	}
	return err
}

// writeConfigWithoutSecrets writes the effective configuration without shared.rules, and with the
// secrets in health checks and the arguments of acme.dns.command masked. The rules that are in effect
// are part of the state.
func writeConfigWithoutSecrets(w io.Writer, cfg config.Config) error {
	cfg.Shared.Rules = nil
	cfg.Shared.Applications = sharedsettings.ToConfig(fsm.NoValues.Settings(sharedsettings.FromConfig(cfg.Shared, 1))).Applications
	cfg.Upstream.Health.Path = fsm.MaskURLQuery(cfg.Upstream.Health.Path)
	cfg.Upstream.HealthHeaders = maps.Clone(cfg.Upstream.HealthHeaders)
	for name := range cfg.Upstream.HealthHeaders {
		cfg.Upstream.HealthHeaders[name] = "*"
	}
	if cfg.ACME.DNS != nil {
		section := *cfg.ACME.DNS
		section.Command = maskArguments(section.Command)
		cfg.ACME.DNS = &section
	}
	fmt.Fprintln(w, "# shared.rules is omitted. state.snapshot has the rules in effect, with secrets masked.")
	return cfg.Effective(w)
}

// maskArguments returns a copy of a command that shows only its program. Any argument can be a token.
func maskArguments(command []string) []string {
	masked := slices.Clone(command)
	for i := 1; i < len(masked); i++ {
		masked[i] = "*"
	}
	return masked
}

func (r *Replica) writeMetrics(w io.Writer) error {
	families, err := r.Metrics.Gather()
	for _, f := range families {
		if _, err := expfmt.MetricFamilyToText(w, f); err != nil {
			return err
		}
	}
	return err
}

// listFiles lists the files of the data directory with their sizes.
func (r *Replica) listFiles(w io.Writer) error {
	return filepath.WalkDir(r.Config.Replica.DataDir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return nil // the file was removed during the walk
		}
		_, err = fmt.Fprintf(w, "%12d  %s  %s\n", info.Size(), info.ModTime().UTC().Format(time.RFC3339), path)
		return err
	})
}
