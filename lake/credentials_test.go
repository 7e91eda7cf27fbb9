package lake

import (
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// unknown is a machine on which nothing says who asks a bucket: no metadata of a real one is ever asked.
func unknown(t *testing.T) (dir string) {
	t.Helper()
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}

	dir = t.TempDir()
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_CONFIG_FILE", filepath.Join(dir, "config"))
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", filepath.Join(dir, "credentials"))
	return dir
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o700); err != nil {
		t.Fatal(err)
	}
}

// Requests are signed with the credentials that AWS's own tools would use, from any of their sources.
func TestCredentials(t *testing.T) {
	const answer = `{"Version":1,"AccessKeyId":"AK","SecretAccessKey":"SK","Token":"T","SessionToken":"T"%s}`
	for name, c := range map[string]func(t *testing.T, dir string) (asked func() int){
		"a program, whose answer has no end": func(t *testing.T, dir string) func() int {
			program := filepath.Join(dir, "program")
			write(t, program, "#!/bin/sh\necho >> "+dir+"/asked\necho '"+fmt.Sprintf(answer, "")+"'\n")
			write(t, filepath.Join(dir, "config"), "[profile night]\nregion = eu-north-1\ncredential_process = "+program+"\n")
			t.Setenv("AWS_PROFILE", "night")
			return func() int {
				lines, _ := os.ReadFile(filepath.Join(dir, "asked"))
				return len(lines)
			}
		},
		"a role, in which another profile acts": func(t *testing.T, dir string) func() int {
			asked := 0
			sts := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked++
				if r.FormValue("RoleArn") != "arn:aws:iam::1:role/lake" || !strings.Contains(r.Header.Get("Authorization"), "Credential=BASE/") {
					t.Errorf("the role is asked for by %v, %s", r.Form, r.Header.Get("Authorization"))
				}
				io.WriteString(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>AK</AccessKeyId><SecretAccessKey>SK</SecretAccessKey>`+
					`<SessionToken>T</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`)
			}))
			t.Cleanup(sts.Close)
			write(t, filepath.Join(dir, "credentials"), "[base]\naws_access_key_id = BASE\naws_secret_access_key = x\n")
			write(t, filepath.Join(dir, "config"), "[profile lake]\nregion = eu-north-1\nrole_arn = arn:aws:iam::1:role/lake\nsource_profile = base\n")
			t.Setenv("AWS_PROFILE", "lake")
			t.Setenv("AWS_ENDPOINT_URL_STS", sts.URL)
			return func() int { return asked }
		},
		"a container": func(t *testing.T, _ string) func() int {
			asked := 0
			container := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				asked++
				fmt.Fprintf(w, answer, `,"Expiration":"2999-01-01T00:00:00Z"`)
			}))
			t.Cleanup(container.Close)
			t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", container.URL+"/role")
			t.Setenv("AWS_REGION", "eu-north-1")
			return func() int { return asked }
		},
	} {
		t.Run(name, func(t *testing.T) {
			asked := c(t, unknown(t))
			as, err := loadAWSSettings(t.Context())
			if err != nil {
				t.Fatal(err)
			}

			for range 3 {
				if v, err := as.credentials.GetWithContext(nil); err != nil || v.AccessKeyID != "AK" || v.SecretAccessKey != "SK" || v.SessionToken != "T" {
					t.Errorf("%+v, %v", v, err)
				}
			}
			if as.region != "eu-north-1" || asked() != 1 {
				t.Errorf("region %q; asked %d times", as.region, asked())
			}
		})
	}
}

// A store with a certificate from a private CA is trusted through AWS_CA_BUNDLE. An untrusted store is reported, and
// not retried forever.
func TestAuthorities(t *testing.T) {
	store := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, "<Error><Code>NoSuchKey</Code></Error>")
	}))
	defer store.Close()

	dir := unknown(t)
	t.Setenv("AWS_ENDPOINT_URL", store.URL)
	t.Setenv("AWS_ACCESS_KEY_ID", "AK")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SK")
	if _, err := opened(t, "s3://bucket", t.TempDir(), 0).Owner(t.Context()); err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("without the authority: %v", err)
	}

	bundle := filepath.Join(dir, "bundle.pem")
	write(t, bundle, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: store.Certificate().Raw})))
	t.Setenv("AWS_CA_BUNDLE", bundle)
	if owner, err := opened(t, "s3://bucket", t.TempDir(), 0).Owner(t.Context()); err != nil || owner != "" {
		t.Errorf("with it: %q, %v", owner, err)
	}
}
