package lake

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"hone/tests/long"
)

// clearAWSSettings hides the machine's AWS settings, and disables requests for instance metadata. It returns the
// directory in which a test may create the files "config" and "credentials".
func clearAWSSettings(t *testing.T) (dir string) {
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

// useStaticCredentials is like clearAWSSettings, but then sets an access key and a region. Without the region, the
// client would ask the store for it.
func useStaticCredentials(t *testing.T) (dir string) {
	t.Helper()
	dir = clearAWSSettings(t)
	t.Setenv("AWS_ACCESS_KEY_ID", "AK")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "SK")
	t.Setenv("AWS_REGION", "eu-west-1")
	return dir
}

// serve runs an HTTP server until the test ends, and returns its URL.
func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// credentialFields are the fields of the JSON that a program or a container's endpoint returns.
const credentialFields = `"Version":1,"AccessKeyId":"AK","SecretAccessKey":"SK","Token":"T","SessionToken":"T"`

// Each of the next three functions sets up a source of credentials, and returns a function that counts its requests.

// useCredentialProcess configures a program whose credentials never expire.
func useCredentialProcess(t *testing.T, dir string) (requests func() int) {
	program := filepath.Join(dir, "program")
	log := filepath.Join(dir, "requests") // one byte for each
	script := fmt.Sprintf("#!/bin/sh\necho >> %s\necho '{%s}'\n", log, credentialFields)
	must(t, os.WriteFile(program, []byte(script), 0o700))

	writeFile(t, filepath.Join(dir, "config"),
		"[profile night]\nregion = eu-north-1\ncredential_process = "+program+"\n")
	t.Setenv("AWS_PROFILE", "night")
	return func() int { return len(readFile(t, log)) }
}

// useAssumedRole configures a role that is assumed with the key of another profile.
func useAssumedRole(t *testing.T, dir string) (requests func() int) {
	const role = "arn:aws:iam::1:role/lake"
	var count atomic.Int32
	t.Setenv("AWS_ENDPOINT_URL_STS", serve(t, func(w http.ResponseWriter, r *http.Request) {
		count.Add(1)
		if got := r.FormValue("RoleArn"); got != role {
			t.Errorf("got the role %q, want %q", got, role)
		}
		if got := r.Header.Get("Authorization"); !strings.Contains(got, "Credential=BASE/") {
			t.Errorf("got the authorization %q, want one by the key BASE", got)
		}
		fmt.Fprint(w, `<AssumeRoleResponse><AssumeRoleResult><Credentials>
			<AccessKeyId>AK</AccessKeyId>
			<SecretAccessKey>SK</SecretAccessKey>
			<SessionToken>T</SessionToken>
			<Expiration>2999-01-01T00:00:00Z</Expiration>
		</Credentials></AssumeRoleResult></AssumeRoleResponse>`)
	}))

	writeFile(t, filepath.Join(dir, "credentials"), "[base]\naws_access_key_id = BASE\naws_secret_access_key = x\n")
	writeFile(t, filepath.Join(dir, "config"),
		"[profile lake]\nregion = eu-north-1\nrole_arn = "+role+"\nsource_profile = base\n")
	t.Setenv("AWS_PROFILE", "lake")
	return func() int { return int(count.Load()) }
}

func useContainerRole(t *testing.T, _ string) (requests func() int) {
	var count atomic.Int32
	endpoint := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		count.Add(1)
		fmt.Fprintf(w, `{%s,"Expiration":"2999-01-01T00:00:00Z"}`, credentialFields)
	})

	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", endpoint+"/role")
	t.Setenv("AWS_REGION", "eu-north-1")
	return func() int { return int(count.Load()) }
}

func TestCredentialsAreRetrievedOnceFromAnySourceOfAWSTools(t *testing.T) {
	for name, useSource := range map[string]func(*testing.T, string) func() int{
		"a program":          useCredentialProcess,
		"an assumed role":    useAssumedRole,
		"a container's role": useContainerRole,
	} {
		t.Run(name, func(t *testing.T) {
			requests := useSource(t, clearAWSSettings(t))

			settings, err := loadAWSSettings(t.Context())
			must(t, err)

			for range 3 {
				got, err := settings.credentials.GetWithContext(nil)
				must(t, err)
				if got.AccessKeyID != "AK" || got.SecretAccessKey != "SK" || got.SessionToken != "T" {
					t.Errorf("got %+v, want the key AK, the secret SK and the token T", got)
				}
			}
			if got := requests(); got != 1 {
				t.Errorf("got %d requests for credentials, want 1", got)
			}
			if settings.region != "eu-north-1" {
				t.Errorf("got the region %q, want eu-north-1", settings.region)
			}
		})
	}
}

// useTLSStore points the AWS settings at a server whose certificate is from a private CA.
func useTLSStore(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	store := httptest.NewTLSServer(handler)
	t.Cleanup(store.Close)
	useStaticCredentials(t)
	t.Setenv("AWS_ENDPOINT_URL", store.URL)
	return store
}

func trustCertificateOf(t *testing.T, server *httptest.Server) {
	t.Helper()
	bundle := filepath.Join(t.TempDir(), "bundle.pem")
	writeFile(t, bundle, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
	t.Setenv("AWS_CA_BUNDLE", bundle)
}

func respondNoSuchKey(w http.ResponseWriter, _ *http.Request) {
	w.WriteHeader(http.StatusNotFound)
	fmt.Fprint(w, "<Error><Code>NoSuchKey</Code></Error>")
}

func TestAnUntrustedStoreIsReportedAndNotRetriedForever(t *testing.T) {
	long.Large(t)
	useTLSStore(t, respondNoSuchKey)

	_, err := openNode(t, "s3://bucket").Owner(t.Context())

	if err == nil || !strings.Contains(err.Error(), "unknown authority") {
		t.Errorf("got %v, want an error about an unknown authority", err)
	}
}

func TestAPrivateCAIsTrustedThroughTheCABundle(t *testing.T) {
	store := useTLSStore(t, respondNoSuchKey)

	trustCertificateOf(t, store)

	checkOwnedBy(t, openNode(t, "s3://bucket"), "")
}
