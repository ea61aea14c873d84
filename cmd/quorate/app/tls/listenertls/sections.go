package listenertls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"

	"github.com/quorate/quorate/cmd/quorate/app/filewatch"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/certfile"
	"github.com/quorate/quorate/internal/textfmt"
)

// A Section has the files of upstream.tls or cluster.tls, whose connections belong to other
// components. Its files are reloaded together or not at all, so that a new CA file does not take
// effect while the certificate that came with it lacks its key.
//
// Load a Section before its component reads the same files. If a file changes in between, the next
// Reload then notices that. In the other order, the component would keep the old contents.
type Section struct {
	key    string // in the configuration
	pair   config.Certificate
	caFile string

	files    filewatch.Files
	contents Contents
	use      func(Contents) error // set by Watch
}

// Contents are the contents of a Section's files.
type Contents struct {
	Certificate *tls.Certificate // nil without cert_file
	CAs         *x509.CertPool   // nil without ca_file
}

func upstreamSection(cfg *config.Config) *Section {
	return &Section{key: "upstream.tls", pair: cfg.Upstream.TLS.Pair(), caFile: cfg.Upstream.TLS.CAFile}
}

func clusterSection(cfg *config.Config) *Section {
	return &Section{key: "cluster.tls", pair: cfg.Cluster.TLS.Pair(), caFile: cfg.Cluster.TLS.CAFile}
}

// LoadUpstream loads the files of upstream.tls, of which there can be none.
func LoadUpstream(cfg *config.Config) (*Section, error) { return loadSection(upstreamSection(cfg)) }

// LoadCluster loads the files of cluster.tls.
func LoadCluster(cfg *config.Config) (*Section, error) { return loadSection(clusterSection(cfg)) }

func loadSection(s *Section) (*Section, error) {
	s.files.Names = textfmt.NonEmpty(s.pair.CertFile, s.pair.KeyFile, s.pair.ChainFile, s.pair.KeyPasswordFile, s.caFile)
	s.files.HasChanged(false)
	contents, err := s.read()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.key, err)
	}
	s.contents = contents
	return s, nil
}

// Watch reports the expiry of a section's certificate, and makes Reload call "use" when its files have
// new contents. The section replaces an earlier one with the same key.
func (c *Certificates) Watch(s *Section, use func(Contents) error) {
	s.use = use
	c.sections[s.key] = s
	c.rebuild()
}

// CheckSuccessors returns an error if one of the sections, which can be nil, would replace a valid
// certificate with one that peers reject.
func (c *Certificates) CheckSuccessors(sections ...*Section) error {
	for _, s := range sections {
		if s == nil || c.sections[s.key] == nil {
			continue
		}
		if err := checkSuccessor(s.pair.CertFile, c.sections[s.key].contents.Certificate, s.contents.Certificate); err != nil {
			return fmt.Errorf("%s: %w; restore the previous file, or reload when this one is valid", s.key, err)
		}
	}
	return nil
}

func (s *Section) read() (Contents, error) {
	var contents Contents
	if s.pair.CertFile != "" {
		cert, err := s.pair.Files().Load()
		if err != nil {
			return Contents{}, err
		}
		contents.Certificate = &cert
	}
	if s.caFile != "" {
		cas, err := certfile.Pool(s.caFile)
		if err != nil {
			return Contents{}, err
		}
		contents.CAs = cas
	}
	return contents, nil
}

// reload reads the files, and passes their contents to the component if they are new.
func (s *Section) reload() (changed bool, err error) {
	next, err := s.read()
	if err != nil {
		return false, err
	}
	hasNewCAs := !next.CAs.Equal(s.contents.CAs)
	hasNewChain := !slices.EqualFunc(next.chain(), s.contents.chain(), bytes.Equal)
	if !hasNewCAs && !hasNewChain {
		return false, nil
	}
	if err := checkSuccessor(s.pair.CertFile, s.contents.Certificate, next.Certificate); err != nil {
		return false, err
	}
	if hasNewCAs { // a bundle that is cut short still loads, but without its last CAs
		if err := certfile.CheckComplete(s.caFile); err != nil {
			return false, err
		}
	}
	if err := s.use(next); err != nil {
		return false, err
	}
	s.contents = next
	return true, nil
}

// chain returns the DER certificates, if there are any.
func (c Contents) chain() [][]byte {
	if c.Certificate == nil {
		return nil
	}
	return c.Certificate.Certificate
}

// addChainTo adds the section's certificate, if it has one, to the chains by file.
func (s *Section) addChainTo(chains map[string]certfile.Summary) {
	if cert := s.contents.Certificate; cert != nil {
		chains[s.pair.CertFile] = certfile.Summarize(cert)
	}
}

// logAttributes describes the contents in use, for the log line of a reload.
func (s *Section) logAttributes() []any {
	attributes := []any{"section", s.key}
	if cert := s.contents.Certificate; cert != nil {
		attributes = append(attributes, "not_after", certfile.Summarize(cert).NotAfter.UTC())
	}
	return attributes
}
