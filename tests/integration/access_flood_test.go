package integration

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/api"
	"hone/server"
)

// BenchmarkWrongTokens measures a valid client's reads over TLS, alone and while 32 connections send 10,000 wrong tokens
// a second. It also reports the rate that was reached, and the server's CPU time for each request of either kind.
func BenchmarkWrongTokens(b *testing.B) {
	dir := b.TempDir()
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, filepath.Join(dir, "hone"))
	}
	if err != nil {
		b.Fatal(err)
	}

	serve := exec.CommandContext(b.Context(), filepath.Join(dir, "hone"), "serve", "--secure", "--listen", "127.0.0.1:0", "--data", dir)
	log, err := serve.StderrPipe()
	if err == nil {
		err = serve.Start()
	}
	if err != nil {
		b.Fatal(err)
	}

	b.Cleanup(func() { _ = serve.Wait() }) // the context has killed it
	for lines := bufio.NewScanner(log); lines.Scan() && !strings.Contains(lines.Text(), "operator's token"); {
	}
	text, err := os.ReadFile(server.OperatorTokenPath(dir))
	if err != nil {
		b.Fatal(err)
	}

	valid := strings.TrimSpace(string(text))
	client := api.NewWithToken("", valid)
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: client.TLSConfig(), MaxIdleConnsPerHost: 64}}
	get := func(path, token string, status int) []byte {
		r, _ := http.NewRequestWithContext(b.Context(), http.MethodGet, client.Servers.String()+path, nil)
		r.Header.Set("Authorization", "Bearer "+token)
		response, err := web.Do(r)
		if err != nil {
			b.Error(err)
			return nil
		}
		defer response.Body.Close()

		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != status {
			b.Error(response.Status, err)
		}
		return body
	}

	serverCPU := func() float64 {
		seconds, _ := strconv.ParseFloat(string(regexp.MustCompile(`\nprocess_cpu_seconds_total (\S+)`).FindSubmatch(get("/metrics", valid, 200))[1]), 64)
		return seconds
	}
	for _, senders := range []int{0, 32} {
		b.Run("senders="+strconv.Itoa(senders), func(b *testing.B) {
			flooding, stop := context.WithCancel(b.Context())
			var refused atomic.Int64
			var flood sync.WaitGroup
			began, cpu := time.Now(), serverCPU()
			for range senders {
				flood.Go(func() {
					for wrong, sent := api.GenerateToken().Encode(), 0; flooding.Err() == nil; sent++ {
						<-time.After(time.Until(began.Add(time.Duration(sent*senders) * time.Second / 10_000)))
						get("/v1/campaigns", wrong, 401)
						refused.Add(1)
					}
				})
			}

			var took []time.Duration
			for pace := time.Tick(5 * time.Millisecond); b.Loop(); <-pace {
				sent := time.Now()
				get("/v1/campaigns", valid, 200)
				took = append(took, time.Since(sent))
			}

			stop()
			flood.Wait()
			slices.Sort(took)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(took[len(took)/2].Microseconds()), "p50-µs")
			b.ReportMetric(float64(took[len(took)*99/100].Microseconds()), "p99-µs")
			b.ReportMetric(float64(refused.Load())/time.Since(began).Seconds(), "refused/s")
			b.ReportMetric((serverCPU()-cpu)*1e6/float64(refused.Load()+int64(len(took))), "server-cpu-µs/request")
		})
	}
}
