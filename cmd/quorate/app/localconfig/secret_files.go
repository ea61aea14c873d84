package localconfig

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"unicode"

	"github.com/quorate/quorate/admin"
	"github.com/quorate/quorate/cmd/quorate/app/tls/autotls"
	"github.com/quorate/quorate/config"
	"github.com/quorate/quorate/internal/textfile"
	"github.com/quorate/quorate/internal/workertoken"
	"github.com/quorate/quorate/mcmp/advertise"
	"github.com/quorate/quorate/raftnode"
)

// CheckFiles reads the secret and token files of a configuration in the same way as a replica. The
// error has one line for each invalid file, with its position in the configuration.
func CheckFiles(c *config.Config) error {
	wrong, isDenied := map[string]string{}, map[string]bool{}
	check := func(err error) {
		if f, ok := errors.AsType[fileError](err); ok {
			wrong[f.key] = f.reason
			isDenied[f.key] = f.isDenied
		}
	}
	_, err := ClusterSecrets(c)
	check(err)
	_, err = ACMEKeyring(c)
	check(err)
	_, err = DNSSolver(c)
	check(err)
	_, err = MCMPTokens(c)
	check(err)
	_, err = AdvertiseKey(c)
	check(err)
	_, err = ajpSecret(c)
	check(err)
	_, err = AdminTokens(c)
	check(err)
	_, err = tracingHeaders(c)
	check(err)
	err = c.Refused(wrong)
	refused, _ := errors.AsType[config.Errors](err)
	for i, e := range refused.List {
		refused.List[i].IsDenied = isDenied[e.Key]
	}
	return err
}

// fileError reports an invalid file that a configuration key refers to.
type fileError struct {
	key, file, reason string
	isDenied          bool
}

func (e fileError) Error() string { return e.key + ": " + e.file + ": " + e.reason }

// ReadKeyFile reads the file that a configuration key refers to. It returns the zero value if the
// file name is empty.
func ReadKeyFile[T any](key, file string, read func(file string) (T, error)) (T, error) {
	var none T
	if file == "" {
		return none, nil
	}
	got, err := read(file)
	if err == nil {
		return got, nil
	}
	reason := err.Error()
	if e, ok := errors.AsType[*textfile.ContentError](err); ok { // fileError adds the file name itself
		reason = e.Err.Error()
		if e.Line > 0 {
			reason = fmt.Sprintf("line %d: %v", e.Line, e.Err)
		}
	} else if e, ok := errors.AsType[*fs.PathError](err); ok {
		reason = e.Err.Error()
	}
	return none, Error{Err: fileError{key, file, reason, errors.Is(err, syscall.EACCES)}}
}

// ClusterSecrets reads cluster.secret_file. It returns nil if the key is not set.
func ClusterSecrets(c *config.Config) ([]raftnode.Secret, error) {
	return ReadKeyFile("cluster.secret_file", c.Cluster.SecretFile, raftnode.ReadSecretFile)
}

// MCMPTokens reads mcmp.tokens_file, and returns its lines in canonical form.
func MCMPTokens(c *config.Config) ([]string, error) {
	return ReadKeyFile("mcmp.tokens_file", c.MCMP.TokensFile, func(file string) ([]string, error) {
		text, err := textfile.Text(file)
		if err != nil {
			return nil, err
		}
		var tokens []string
		for n, written := range textfile.Lines(text) {
			line, err := workertoken.Parse(written)
			if err != nil {
				return nil, &textfile.ContentError{Path: file, Line: n, Err: err}
			}
			tokens = append(tokens, line.Text())
		}
		if len(tokens) == 0 {
			return nil, errors.New("contains no token")
		}
		return tokens, nil
	})
}

// AdminTokens reads admin.tokens_file.
func AdminTokens(c *config.Config) ([]admin.Token, error) {
	return ReadKeyFile("admin.tokens_file", c.Admin.TokensFile, admin.ReadTokens)
}

// AdvertiseKey reads mcmp.advertise.security_key_file. It returns nil if the key is not set.
func AdvertiseKey(c *config.Config) ([]byte, error) {
	return ReadKeyFile("mcmp.advertise.security_key_file", c.MCMP.Advertise.SecurityKeyFile, func(file string) ([]byte, error) {
		key, err := textfile.Text(file)
		key = bytes.TrimRight(key, "\r\n") // spaces are significant, as in httpd
		if err == nil {
			err = advertise.CheckKey(key)
		}
		return key, err
	})
}

// ajpSecret reads upstream.ajp.secret_file. It returns "" if the key is not set.
func ajpSecret(c *config.Config) (string, error) {
	return ReadKeyFile("upstream.ajp.secret_file", c.Upstream.AJP.SecretFile, readSecretLine)
}

// readSecretLine reads a file that holds a single secret on one line.
func readSecretLine(file string) (string, error) {
	text, err := textfile.Text(file)
	if err != nil {
		return "", err
	}
	line, err := textfile.Line(text)
	if err == nil && strings.ContainsFunc(line, unicode.IsControl) {
		err = errors.New("contains a control character")
	}
	return line, err
}

// ClusterCredentials reads the files of cluster.tls.
func ClusterCredentials(t config.ClusterTLS) (*raftnode.Credentials, error) {
	leaf, err := t.Pair().Files().Load()
	if err != nil {
		return nil, fmt.Errorf("cluster certificate: %w", err)
	}
	return raftnode.CredentialsFor(leaf, t.CAFile)
}

// GossipKeys derives the gossip encryption keys from the cluster secrets.
func GossipKeys(secrets []raftnode.Secret) (keys [][]byte) {
	for _, secret := range secrets {
		keys = append(keys, secret.GossipKey())
	}
	return keys
}

// ACMEKeyring returns the keyring for the cluster secrets, followed by those in acme.key_file.
func ACMEKeyring(c *config.Config) (*autotls.Keyring, error) {
	cluster, err := ClusterSecrets(c)
	if err != nil {
		return nil, err
	}
	own, err := ReadKeyFile("acme.key_file", c.ACME.KeyFile, raftnode.ReadSecretFile)
	var secrets [][32]byte
	for _, secret := range append(cluster, own...) {
		secrets = append(secrets, secret)
	}
	return autotls.NewKeyring(secrets...), err
}
