package replica

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"
)

// Certificates configures mutual TLS between nodes: both ends of a connection present a certificate signed by the CA.
// The files are reloaded when one changes, so certificates can be rotated without a restart; established connections
// are unaffected.
//
// Any certificate signed by the CA grants full access. Certificates do not identify a node, and nodes may share one.
// The CA must therefore sign only for this cluster's nodes. There is no revocation: if a key is compromised, replace
// the CA.
type Certificates struct {
	// CA, Certificate and Key are paths of PEM files. The certificate must name the host at which other
	// nodes reach this one.
	CA, Certificate, Key string

	mu     sync.Mutex
	stamps [3]fileStamp
	cached *tls.Config
}

// fileStamp is a file's modification time and size, used to detect changes.
type fileStamp struct {
	modTime time.Time
	size    int64
}

// config returns the TLS configuration for the current files. If they cannot be loaded, for example halfway through a
// rotation, it returns the previous configuration.
func (c *Certificates) config() (*tls.Config, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	var stamps [3]fileStamp
	for i, path := range []string{c.CA, c.Certificate, c.Key} {
		info, err := os.Stat(path)
		if err != nil {
			return c.cachedOr(err)
		}
		stamps[i] = fileStamp{info.ModTime(), info.Size()}
	}

	if c.cached != nil && stamps == c.stamps {
		return c.cached, nil
	}
	loaded, err := c.load()
	if err != nil {
		return c.cachedOr(err)
	}

	c.cached = loaded
	c.stamps = stamps
	return loaded, nil
}

func (c *Certificates) cachedOr(err error) (*tls.Config, error) {
	if c.cached != nil {
		return c.cached, nil
	}
	return nil, fmt.Errorf("certificates: %w", err)
}

func (c *Certificates) load() (*tls.Config, error) {
	pem, err := os.ReadFile(c.CA)
	if err != nil {
		return nil, err
	}

	caPool := x509.NewCertPool()
	if !caPool.AppendCertsFromPEM(pem) {
		return nil, errors.New(c.CA + " has no certificate in PEM")
	}
	cert, err := tls.LoadX509KeyPair(c.Certificate, c.Key)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", c.Certificate, c.Key, err)
	}

	return &tls.Config{
		MinVersion:   tls.VersionTLS13,
		Certificates: []tls.Certificate{cert},
		RootCAs:      caPool,
		ClientCAs:    caPool,
		ClientAuth:   tls.RequireAndVerifyClientCert,
	}, nil
}
