package web

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"hone/bench/testbed"
)

// browser is a headless Chromium with one tab, controlled through the DevTools protocol over pipes.
type browser struct {
	process      *exec.Cmd
	commandPipe  *os.File
	responsePipe *os.File
	lines        *bufio.Reader
	session      string // the tab's DevTools session
	lastID       int    // the ID of the last command, which its response repeats
}

func startBrowser(ctx context.Context, command, dir string) (*browser, error) {
	args := []string{
		"--headless",
		"--remote-debugging-pipe",
		"--user-data-dir=" + filepath.Join(dir, "chromium"),
		"--window-size=1360,900",
		"--no-first-run",
		"--disable-gpu",
		"--disable-quic",
		"--disable-background-networking",
		"--disable-component-update",
		"--disable-sync",
	}
	if os.Geteuid() == 0 { // Chromium refuses to run as root otherwise
		args = append(args, "--no-sandbox")
	}

	// Chromium reads commands from file descriptor 3, and writes responses to 4. This process closes its copies of
	// those two ends.
	b := &browser{process: exec.CommandContext(ctx, command, args...)}
	commands, commandPipe, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer commands.Close()

	responsePipe, responses, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer responses.Close()

	b.commandPipe = commandPipe
	b.responsePipe = responsePipe
	b.lines = bufio.NewReader(responsePipe)
	b.process.ExtraFiles = []*os.File{commands, responses}
	if err := b.process.Start(); err != nil {
		return nil, fmt.Errorf("start the browser: %w (install Chromium, or name it with --chromium)", err)
	}

	// Open a tab, and send all later commands to its session.
	var ids struct{ TargetID, SessionID string }
	err = b.call("Target.createTarget", map[string]any{"url": "about:blank"}, &ids)
	if err == nil {
		err = b.call("Target.attachToTarget", map[string]any{"targetId": ids.TargetID, "flatten": true}, &ids)
	}

	b.session = ids.SessionID
	if err == nil {
		err = b.call("Network.enable", nil, nil)
	}
	if err != nil {
		b.stop()
		return nil, err
	}
	return b, nil
}

// stop closes the pipes, which makes the browser exit.
func (b *browser) stop() {
	_ = errors.Join(b.commandPipe.Close(), b.responsePipe.Close(), b.process.Wait())
}

// call sends a command and decodes its result into out, unless that is nil. Each message ends with a zero byte.
func (b *browser) call(method string, parameters map[string]any, out any) error {
	b.lastID++
	message, err := json.Marshal(struct {
		ID         int            `json:"id"`
		Session    string         `json:"sessionId,omitempty"`
		Method     string         `json:"method"`
		Parameters map[string]any `json:"params,omitempty"`
	}{b.lastID, b.session, method, parameters})
	if err == nil {
		_, err = b.commandPipe.Write(append(message, 0))
	}

	err = errors.Join(err, b.responsePipe.SetReadDeadline(time.Now().Add(testbed.StartTimeout)))

	// Read messages until the response to this command arrives.
	for err == nil {
		var response struct {
			ID     int
			Result json.RawMessage
			Error  *struct{ Message string }
		}

		message, err = b.lines.ReadBytes(0)
		if err != nil {
			break
		}

		err = json.Unmarshal(message[:len(message)-1], &response)
		switch {
		case err != nil || response.ID != b.lastID: // an error ends the loop, and an event is skipped
		case response.Error != nil:
			err = errors.New(response.Error.Message)
		case out == nil:
			return nil
		default:
			return json.Unmarshal(response.Result, out)
		}
	}

	return fmt.Errorf("browser: %s: %w", method, err)
}

// pageLoad is what the browser measured: the time to the first contentful paint in milliseconds, and bytes.
type pageLoad struct {
	Paint, Transferred, Decoded float64
	// Failed is true if the page shows an error.
	Failed bool
}

// measurePage is a script that waits until the page has loaded, and returns a pageLoad.
const measurePage = `(async () => {
	const paint = await new Promise((done) => new PerformanceObserver((list) =>
		list.getEntriesByName("first-contentful-paint").forEach(done)).observe({type: "paint", buffered: true}));
	if (document.readyState !== "complete") await new Promise((done) => addEventListener("load", done));
	const sum = (key) => performance.getEntries().reduce((total, entry) => total + (entry[key] ?? 0), 0);
	return {paint: paint.startTime, transferred: sum("transferSize"), decoded: sum("decodedBodySize"), failed: !document.querySelector("main:not(:has(#problem))")};
})()`

// load loads a page with an empty cache.
func (b *browser) load(url string) (pageLoad, error) {
	var evaluated struct{ Result struct{ Value pageLoad } }
	err := errors.Join(
		b.call("Page.navigate", map[string]any{"url": "about:blank"}, nil),
		b.call("Network.clearBrowserCache", nil, nil),
		b.call("Page.navigate", map[string]any{"url": url}, nil),
		b.call("Runtime.evaluate", map[string]any{
			"expression":    measurePage,
			"awaitPromise":  true,
			"returnByValue": true,
		}, &evaluated))

	load := evaluated.Result.Value
	if err == nil && (load.Failed || load.Paint == 0) {
		err = fmt.Errorf("%s did not load", url)
	}
	return evaluated.Result.Value, err
}
