package loader

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"hone/bench/testbed"
)

// bucketLatency is the time to the first byte of each download.
const bucketLatency = 30 * time.Millisecond

// startBucket starts an S3 server with the bucket "hone" in dir, and points this process's children at it. Downloads
// are delayed, and then sent straight from the server's files, so that the bucket takes little CPU time from the
// readers.
func startBucket(ctx context.Context, dir string, log io.Writer) (bucketURL string, stop func(), err error) {
	address, _, err := testbed.FreePorts()
	if err != nil {
		return "", nil, err
	}
	if err := os.MkdirAll(filepath.Join(dir, "hone"), 0o700); err != nil {
		return "", nil, err
	}
	if out, err := exec.CommandContext(ctx, ".ci/tool", "versitygw", "--version").CombinedOutput(); err != nil {
		return "", nil, fmt.Errorf("install the S3 server: %w\n%s", err, out)
	}

	store := exec.CommandContext(ctx, ".ci/tool", "versitygw",
		"--port", address, "--access", "bench", "--secret", "bench", "--quiet", "posix", dir)
	store.Stderr = log
	if err := store.Start(); err != nil {
		return "", nil, err
	}

	// A proxy in front of the S3 server delays each download of an existing object.
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := filepath.Join(dir, filepath.Clean(r.URL.Path))
		file, err := os.Stat(path)
		if r.Method != http.MethodGet || err != nil || file.IsDir() {
			proxy.ServeHTTP(w, r)
			return
		}

		time.Sleep(bucketLatency)
		// The samples' bytes are in tar files, which bypass the S3 server.
		if strings.Contains(path, "/packs/") || strings.HasSuffix(path, ".tar") {
			http.ServeFile(w, r, path)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	stop = func() {
		front.Close()
		_ = store.Process.Kill() // it may have exited already
		_ = store.Wait()
	}

	useEndpoint(front.URL)
	err = testbed.WaitUntil(ctx, testbed.StartTimeout, "the S3 server listens", func() bool {
		conn, err := net.Dial("tcp", address)
		return err == nil && conn.Close() == nil
	})
	if err != nil {
		stop()
	}
	return front.URL + "/hone", stop, err
}

// useEndpoint replaces the user's AWS settings in this process's environment.
func useEndpoint(endpoint string) {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			_ = os.Unsetenv(name) // the name is valid
		}
	}

	for name, value := range map[string]string{
		"AWS_ENDPOINT_URL":            endpoint,
		"AWS_ACCESS_KEY_ID":           "bench",
		"AWS_SECRET_ACCESS_KEY":       "bench",
		"AWS_EC2_METADATA_DISABLED":   "true",
		"AWS_CONFIG_FILE":             os.DevNull,
		"AWS_SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		_ = os.Setenv(name, value) // the name is valid
	}
}

// restartCold restarts a server without the packs that it has cached in its data directory.
func restartCold(ctx context.Context, server *testbed.Node, data string) error {
	server.Kill()
	cached, _ := filepath.Glob(filepath.Join(data, "*", "packs")) // the pattern is valid
	if len(cached) != 1 {
		return fmt.Errorf("expected one cache of packs in %s, found %q", data, cached)
	}
	if err := os.RemoveAll(cached[0]); err != nil {
		return err
	}
	if err := os.Mkdir(cached[0], 0o700); err != nil {
		return err
	}
	return server.Start(ctx)
}
