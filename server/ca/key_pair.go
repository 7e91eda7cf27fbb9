package ca

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// reloadEvery is the minimum interval between reads of a key pair's files.
const reloadEvery = 10 * time.Second

// KeyPair is a certificate from another CA, which is reloaded from its files so that it can be renewed without a
// restart.
type KeyPair struct {
	certificateFile, keyFile string
	log                      *slog.Logger

	mu          sync.Mutex
	current     *tls.Certificate
	loadedAt    time.Time
	lastWarning string
}

// LoadKeyPair loads a certificate chain and its key from PEM files. Later problems are logged, each once.
func LoadKeyPair(certificateFile, keyFile string, log *slog.Logger) (*KeyPair, error) {
	p := &KeyPair{certificateFile: certificateFile, keyFile: keyFile, log: log}
	return p, p.load()
}

func (p *KeyPair) load() error {
	p.loadedAt = time.Now()
	pair, err := tls.LoadX509KeyPair(p.certificateFile, p.keyFile)
	if err != nil {
		return fmt.Errorf("%s and %s: %w", p.certificateFile, p.keyFile, err)
	}

	p.current = &pair
	if p.loadedAt.After(pair.Leaf.NotAfter) {
		p.warn("the public certificate has expired, so clients without a pin reject it: renew it",
			fmt.Errorf("%s expired at %s", p.certificateFile, pair.Leaf.NotAfter.Format(time.RFC3339)))
	}
	return nil
}

// warn logs a problem, unless it is the same as the last one.
func (p *KeyPair) warn(message string, err error) {
	if err.Error() != p.lastWarning {
		p.lastWarning = err.Error()
		p.log.Warn(message, "error", err)
	}
}

// Certificate returns the latest certificate that could be loaded.
func (p *KeyPair) Certificate() *tls.Certificate {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.loadedAt) >= reloadEvery {
		if err := p.load(); err != nil {
			p.warn("the public certificate cannot be reloaded; the previous one stays in use", err)
		}
	}
	return p.current
}
