package sso

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"hone/api"
)

// Config is the file that hone serve --sso names. It is safe for concurrent use.
type Config struct {
	Issuer           string `yaml:"issuer"`
	ClientID         string `yaml:"client_id"`
	ClientSecretFile string `yaml:"client_secret_file"`
	// DeviceClientID, if set, is the client of the device flow. It never uses the other client's secret.
	DeviceClientID         string `yaml:"device_client_id"`
	DeviceClientSecretFile string `yaml:"device_client_secret_file"`
	// RedirectURLs are the addresses of the web UI's /login/sso that are registered with the provider.
	RedirectURLs []string `yaml:"redirect_urls"`
	Scopes       []string `yaml:"scopes"`
	// NameClaim and GroupsClaim name the provider's claims that have a person's name and groups.
	NameClaim   string `yaml:"name_claim"`
	GroupsClaim string `yaml:"groups_claim"`
	// Lifetime is that of the token which a person gets.
	Lifetime time.Duration `yaml:"lifetime"`
	Groups   []Grant       `yaml:"groups"`

	secret, deviceSecret string
}

// Grant gives the members of a group a role. Owners, if there are any, limit the role to those owners' resources.
type Grant struct {
	Group  string   `yaml:"group"`
	Role   api.Role `yaml:"role"`
	Owners []string `yaml:"owners"`
}

// Load reads and validates a configuration. It does not contact the provider.
func Load(path string) (*Config, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	c := &Config{NameClaim: "email", GroupsClaim: "groups", Lifetime: 12 * time.Hour}
	if err := yaml.UnmarshalWithOptions(text, c, yaml.Strict()); err != nil {
		return nil, errors.New(yaml.FormatError(err, false, false)) // without the source, which may have a secret
	}

	c.secret, err = readSecret(c.ClientSecretFile)
	if err != nil {
		return nil, fmt.Errorf("client_secret_file: %w", err)
	}
	c.deviceSecret, err = readSecret(c.DeviceClientSecretFile)
	if err != nil {
		return nil, fmt.Errorf("device_client_secret_file: %w", err)
	}
	return c, c.validate()
}

// readSecret returns the secret in a file. A public client has no file.
func readSecret(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	text, err := os.ReadFile(path)
	return strings.TrimSpace(string(text)), err
}

func (c *Config) validate() error {
	switch {
	case c.Issuer == "" || c.ClientID == "" || len(c.RedirectURLs) == 0 || len(c.Groups) == 0:
		return errors.New("issuer, client_id, redirect_urls and groups are required")
	case c.DeviceClientSecretFile != "" && c.DeviceClientID == "":
		return errors.New("device_client_secret_file needs device_client_id")
	case !isEncrypted(c.Issuer):
		return fmt.Errorf("issuer: %q must begin with https://, unless it is on this machine", c.Issuer)
	case slices.ContainsFunc(c.RedirectURLs, func(u string) bool {
		return !isEncrypted(u) || !strings.HasSuffix(u, "/login/sso")
	}):
		return errors.New(
			"redirect_urls: each must be the web UI's address and /login/sso, as in https://hone.example.com/login/sso")
	case c.Lifetime < time.Minute:
		return fmt.Errorf("lifetime: %v is less than 1m", c.Lifetime)
	}

	for i, g := range c.Groups {
		// A valid role is operator, or one that tuner includes, except the role of anonymous callers.
		validRole := g.Role == api.RoleOperator || (g.Role != api.RoleAnyone && api.RoleTuner.Includes(g.Role))
		switch {
		case g.Group == "" || !validRole:
			return fmt.Errorf("groups[%d] needs a group, and the role viewer, reviewer, trainer, tuner or operator", i)
		case g.Role == api.RoleOperator && len(g.Owners) > 0:
			return fmt.Errorf("groups[%d]: owners cannot limit an operator", i)
		}
	}
	return nil
}

// isEncrypted reports whether a URL uses TLS, or needs none.
func isEncrypted(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	isLocal := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback()
	return u.Scheme == "https" || (u.Scheme == "http" && isLocal)
}

// grant returns the role of the first entry that matches a group, with the owners of all matching entries of that role.
// If the first entry has no owners, neither has the result. So the result has only rights that some entry grants.
func (c *Config) grant(groups []string) (role api.Role, owners []string) {
	for _, g := range c.Groups {
		// Keycloak sends paths, such as /ml/vision. Only a whole path matches: subgroups' names are not unique.
		isMember := slices.Contains(groups, g.Group) || slices.Contains(groups, "/"+g.Group)
		addsOwners := role == g.Role && len(owners) > 0
		if isMember && (role == "" || addsOwners) {
			role = g.Role
			// Add the owners that no earlier entry has.
			owners = append(owners, slices.DeleteFunc(slices.Clone(g.Owners), func(o string) bool {
				return slices.Contains(owners, o)
			})...)
		}
	}
	return role, owners
}
