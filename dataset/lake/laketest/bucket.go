// Package laketest runs a real S3 server for the tests of a lake in a bucket.
package laketest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"hone/internal/ports"
	"hone/tests/long"
)

// The credentials of the server's only user.
const (
	accessKey = "hone"
	secretKey = "hone-secret"
)

// Bucket starts a server with an empty bucket and stops it when the test ends. It returns the bucket's URL for `hone
// serve --lake`, and the directory in which the server stores each object as a file of the same name. It sets
// environment variables that point this process and its children at the server. Building the server takes minutes, so
// if it is not installed, see [long.Missing].
func Bucket(t testing.TB) (url, dir string) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts an S3 server")
	}

	program := script(t)
	installed := exec.Command(program, "versitygw", "--version")
	installed.Env = append(os.Environ(), "HONE_INSTALLED_ONLY=1")

	if out, err := installed.CombinedOutput(); err != nil {
		long.Missing(t, "no S3 server is available: %s: %v\n%s", program, err, out)
	}

	address := ports.Reserve(t)
	files := t.TempDir()
	server := exec.Command(program, "versitygw", "--port", address, "--access", accessKey,
		"--secret", secretKey, "--quiet", "posix", "--versioning-dir", t.TempDir(), files)
	var out bytes.Buffer
	server.Stdout = &out
	server.Stderr = &out
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() {
		_ = server.Process.Kill()
		_ = server.Wait()
		if t.Failed() {
			t.Logf("versitygw:\n%s", out.Bytes())
		}
	})

	client, err := minio.New(address, &minio.Options{
		Creds:  credentials.NewStaticV4(accessKey, secretKey, ""),
		Region: "us-east-1",
	})
	if err != nil {
		t.Fatal(err)
	}

	// The client retries until the server is up.
	if err := client.MakeBucket(t.Context(), "hone", minio.MakeBucketOptions{}); err != nil {
		t.Fatalf("make a bucket: %v", err)
	}

	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL":            "http://" + address,
		"AWS_ACCESS_KEY_ID":           accessKey,
		"AWS_SECRET_ACCESS_KEY":       secretKey,
		"AWS_ENDPOINT_URL_S3":         "",
		"AWS_REGION":                  "",
		"AWS_DEFAULT_REGION":          "",
		"AWS_SESSION_TOKEN":           "",
		"AWS_EC2_METADATA_DISABLED":   "true",
		"AWS_PROFILE":                 "",
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv(name, value)
	}

	return "s3://hone", filepath.Join(files, "hone")
}

// script returns the path of the script that installs and runs the server. It searches upwards from the test's
// directory to the module's root; the limit on the path's length ends the search outside a module.
func script(t testing.TB) string {
	t.Helper()
	for dir := "."; ; dir = filepath.Join(dir, "..") {
		path := filepath.Join(dir, ".ci", "tool")
		if _, err := os.Stat(path); err == nil {
			return path
		}
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil || len(dir) > 100 {
			t.Fatal(".ci/tool is not there")
		}
	}
}
