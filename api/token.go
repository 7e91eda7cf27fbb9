package api

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hone/internal/invalid"
	"hone/loop"
)

// TokenPrefix begins every token string of a Hone cluster.
const TokenPrefix = "hone1_"

// Token is all that a client needs to use a secure cluster: the nodes' addresses, the pins of their CA, and a
// credential. Clients send its encoding as a bearer token.
type Token struct {
	// Servers are the nodes' URLs.
	Servers []string
	// Pins identify the cluster's CA, and possibly its successor. Without pins, the system's CAs are trusted.
	Pins []CAPin
	// ID identifies the token, and is not secret. It has at most 255 bytes.
	ID     string
	Secret [32]byte

	// readOnly makes ReadOnly idempotent. It grants nothing: servers go by the secret.
	readOnly bool
}

// GenerateToken returns a token with a random ID and secret, and without servers and pins.
func GenerateToken() Token {
	var id [8]byte
	var t Token
	_, _ = rand.Read(id[:]) // never fails
	_, _ = rand.Read(t.Secret[:])
	t.ID = hex.EncodeToString(id[:])
	return t
}

// Hash returns the SHA-256 of the secret, which is what servers store.
func (t Token) Hash() [32]byte { return sha256.Sum256(t.Secret[:]) }

// ReadOnly returns the form of the token that has the role viewer. It has the same ID, so it expires and is revoked
// with the token. Its secret does not reveal the token's.
func (t Token) ReadOnly() Token {
	if !t.readOnly {
		mac := hmac.New(sha256.New, t.Secret[:])
		mac.Write([]byte("hone/read-only/1"))
		t.Secret = [32]byte(mac.Sum(nil))
		t.readOnly = true
	}
	return t
}

// String omits the secret, so that a token is safe to log. Encode returns the credential.
func (t Token) String() string { return "token " + t.ID }

// Encode returns the token string: TokenPrefix, then in unpadded base64url a flags byte, the secret, the ID after its
// length, the pins after their count, the comma-separated servers, and a big-endian CRC-32 of all these.
func (t Token) Encode() string {
	b := []byte{0}
	if t.readOnly {
		b[0] = 1
	}

	b = append(b, t.Secret[:]...)
	b = append(b, byte(len(t.ID)))
	b = append(b, t.ID...)
	b = append(b, byte(len(t.Pins)))
	for _, pin := range t.Pins {
		b = append(b, pin[:]...)
	}
	b = append(b, strings.Join(t.Servers, ",")...)
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return TokenPrefix + base64.RawURLEncoding.EncodeToString(b)
}

// IsToken reports whether text claims to be a Hone token. Any other bearer token is meant for a proxy.
func IsToken(text string) bool { return strings.HasPrefix(strings.TrimSpace(text), TokenPrefix) }

// ParseToken decodes a token string. Its error is a *loop.Error that does not repeat the text.
func ParseToken(text string) (Token, error) {
	encoded, ok := strings.CutPrefix(strings.TrimSpace(text), TokenPrefix)
	if !ok {
		return Token{}, invalid.Errorf("token", "not a Hone token, which begins with %s", TokenPrefix).
			WithRemedy("hone token create prints one")
	}

	if b, err := base64.RawURLEncoding.DecodeString(encoded); err == nil {
		if t, ok := decodeToken(b); ok {
			return t, nil
		}
	}
	return Token{}, invalid.Errorf("token", "the token is truncated or mistyped").
		WithRemedy("copy the whole line that hone token create printed")
}

// decodeToken parses the binary form that [Token.Encode] describes.
func decodeToken(b []byte) (t Token, ok bool) {
	end := len(b) - crc32.Size

	// The flags byte and the secret must fit, the checksum must match, and read-only is the only flag.
	if end < 1+len(t.Secret) || crc32.ChecksumIEEE(b[:end]) != binary.BigEndian.Uint32(b[end:]) || b[0] > 1 {
		return t, false
	}

	t.readOnly = b[0] == 1
	t.Secret = [32]byte(b[1:]) // the conversion takes the first 32 bytes
	rest := b[1+len(t.Secret) : end]

	// cutPrefixed cuts a one-byte count, and that many elements of the given size, off rest.
	cutPrefixed := func(size int) (field []byte, ok bool) {
		if len(rest) == 0 || len(rest) < 1+size*int(rest[0]) {
			return nil, false
		}
		n := 1 + size*int(rest[0])
		field = rest[1:n]
		rest = rest[n:]
		return field, true
	}
	id, hasID := cutPrefixed(1)
	pins, hasPins := cutPrefixed(len(CAPin{}))
	t.ID = string(id)
	for pin := range slices.Chunk(pins, len(CAPin{})) {
		t.Pins = append(t.Pins, CAPin(pin))
	}

	if len(rest) > 0 {
		t.Servers = strings.Split(string(rest), ",")
	}
	return t, hasID && hasPins
}

// EnvToken returns HONE_TOKEN or, if that is empty, the contents of the file that HONE_TOKEN_FILE names. It returns
// "" if neither is set.
func EnvToken() (string, error) {
	token := strings.TrimSpace(os.Getenv("HONE_TOKEN"))
	path := os.Getenv("HONE_TOKEN_FILE")
	if token != "" || path == "" {
		return token, nil
	}
	if IsToken(path) {
		return "", invalid.Errorf("HONE_TOKEN_FILE", "it is a token, not the name of a file").
			WithRemedy("set HONE_TOKEN instead")
	}

	text, err := os.ReadFile(path)
	if err != nil {
		return "", &loop.Error{Field: "HONE_TOKEN_FILE", Problem: err.Error()}
	}
	token = strings.TrimSpace(string(text))
	if token == "" || strings.ContainsAny(token, "\r\n") {
		return "", invalid.Errorf("HONE_TOKEN_FILE", "%s must contain a token on one line, and nothing else", path)
	}
	return token, nil
}

// LoginPath returns the file in which hone login saves its token: hone/token in XDG_CONFIG_HOME or else in ~/.config.
func LoginPath() string {
	home, _ := os.UserHomeDir()
	defaultConfig := filepath.Join(cmp.Or(home, "/"), ".config")
	return filepath.Join(cmp.Or(os.Getenv("XDG_CONFIG_HOME"), defaultConfig), "hone", "token")
}

// LoginToken returns the token that hone login saved, or "" if there is none or it is not for all of the
// comma-separated servers. The check keeps the token from being sent to a server of another cluster.
func LoginToken(servers string) string {
	text, _ := os.ReadFile(LoginPath()) // most users have none
	t, _ := ParseToken(string(text))    // NewWithToken reports a damaged one
	for _, server := range strings.Fields(strings.ReplaceAll(servers, ",", " ")) {
		server = strings.TrimRight(server, "/")
		if !slices.Contains(t.Servers, server) && !slices.Contains(t.Servers, "https://"+server) {
			return ""
		}
	}
	return strings.TrimSpace(string(text))
}

// FromEnv returns a client with the token of [EnvToken], or else of [LoginToken]. If servers is "", it uses
// HONE_SERVER, or else the token's servers. As with [New], every request returns the error of an invalid setting.
func FromEnv(servers string) *Client {
	token, err := EnvToken()
	servers = cmp.Or(servers, os.Getenv("HONE_SERVER"))
	if token == "" {
		token = LoginToken(servers)
	}
	c := NewWithToken(servers, token)
	c.parseErr = cmp.Or(err, c.parseErr)
	return c
}
