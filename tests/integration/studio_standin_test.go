package integration

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hone/internal/lists"
)

const legacyToken = "0123456789abcdef0123456789abcdef01234567"

// studioTask is a task as Label Studio's API returns it.
type studioTask struct {
	ID          int               `json:"id"`
	Data        map[string]string `json:"data,omitempty"`
	Meta        any               `json:"meta"`
	UpdatedAt   time.Time         `json:"updated_at"`
	HasDraft    bool              `json:"draft_exists"`
	Annotations []map[string]any  `json:"annotations"`
	Predictions []struct {
		ID           int              `json:"id"`
		ModelVersion string           `json:"model_version"`
		Result       []map[string]any `json:"result"`
	} `json:"predictions,omitempty"`
}

// studioStandIn answers as Label Studio 1.23 does, for one project. TestNightsWithARealLabelStudio plays the same nights
// with the real one.
type studioStandIn struct {
	sync.Mutex
	project map[string]any
	tasks   []*studioTask
	lastID  int
	// ahead is how far its clock is ahead. An access token is valid for five requests.
	ahead      time.Duration
	accessUses int
	// listed counts the tasks of all listings.
	listed int
}

func (s *studioStandIn) now() time.Time { return time.Now().Add(s.ahead).UTC() }

func (s *studioStandIn) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.Lock()
	defer s.Unlock()
	body, _ := io.ReadAll(r.Body)
	status, response := s.respond(r, body)
	if detail, isError := response.(string); isError {
		response = map[string]string{"detail": detail}
	}
	w.Header().Set("Date", s.now().Format(http.TimeFormat))
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(response)
}

func (s *studioStandIn) respond(r *http.Request, body []byte) (status int, response any) {
	const personalToken = "personal.access.token"
	authorization := r.Header.Get("Authorization")
	switch {
	case r.URL.Path == "/api/token/refresh/" && bytes.Contains(body, []byte(personalToken)):
		s.accessUses = 5
		return http.StatusOK, map[string]string{"access": "short-lived"}
	case authorization == "Bearer short-lived" && s.accessUses > 0:
		s.accessUses--
	case authorization != "Token "+legacyToken:
		return http.StatusUnauthorized, "Invalid token."
	}

	parts := append(strings.Split(r.URL.Path, "/"), "", "", "")
	number, _ := strconv.Atoi(parts[3])
	task, hasTask := lists.First(s.tasks, func(task *studioTask) bool { return task.ID == number })
	switch route := r.Method + " " + parts[2] + " " + parts[4]; {
	case route == "POST token ":
		return http.StatusCreated, map[string]string{"token": personalToken}
	case route == "POST projects ":
		s.project = map[string]any{"id": 1, "label_config": "<View></View>", "show_collab_predictions": true, "created_at": s.now()}
		return http.StatusCreated, s.project
	case parts[2] == "projects" && number != 1:
		return http.StatusNotFound, "No Project matches the given query."
	case route == "GET projects " || route == "PATCH projects ":
		json.Unmarshal(body, &s.project)
		return http.StatusOK, s.project
	case route == "POST projects import":
		var added []*studioTask
		json.Unmarshal(body, &added)
		for _, task := range added {
			s.lastID++
			task.ID = s.lastID
			task.UpdatedAt = s.now()
		}
		s.tasks = append(s.tasks, added...)
		return http.StatusCreated, struct{}{}
	case route == "GET tasks " && number == 0:
		return http.StatusOK, s.list(r.URL.Query())
	case !hasTask:
		return http.StatusNotFound, "No Task matches the given query."
	case route == "DELETE tasks ":
		s.tasks = slices.DeleteFunc(s.tasks, func(other *studioTask) bool { return other == task })
		return http.StatusOK, struct{}{}
	case route == "DELETE annotations ": // the last one
		task.Annotations = task.Annotations[:len(task.Annotations)-1]
		task.UpdatedAt = s.now()
		return http.StatusOK, struct{}{}
	case route == "POST tasks drafts":
		task.HasDraft = true
		return http.StatusCreated, struct{}{}
	}

	// An annotation has the ID of its task. A PATCH changes the last one.
	if r.Method == http.MethodPost {
		task.Annotations = append(task.Annotations, map[string]any{"id": task.ID, "completed_by": 1})
	}
	annotation := task.Annotations[len(task.Annotations)-1]
	json.Unmarshal(body, &annotation)
	task.UpdatedAt = s.now()
	annotation["updated_at"] = task.UpdatedAt
	return http.StatusOK, annotation
}

// list returns at most studioPageSize tasks to a query, whatever size it asks for.
func (s *studioStandIn) list(parameters url.Values) any {
	var query struct {
		SelectedItems *struct{ Included []int }
		Filters       struct {
			Items []struct{ Value json.RawMessage }
		}
	}
	json.Unmarshal([]byte(parameters.Get("query")), &query)
	var afterID int
	var afterTime time.Time
	for _, condition := range query.Filters.Items { // each fits one of the two
		json.Unmarshal(condition.Value, &afterID)
		json.Unmarshal(condition.Value, &afterTime)
	}

	selected := lists.Filter(s.tasks, func(task *studioTask) bool {
		isIncluded := query.SelectedItems == nil || slices.Contains(query.SelectedItems.Included, task.ID)
		return isIncluded && task.ID > afterID && task.UpdatedAt.After(afterTime)
	})
	page := lists.Map(lists.Head(selected, studioPageSize), func(task *studioTask) studioTask {
		shown := *task
		if parameters.Has("include") {
			shown.Data = nil
			shown.Predictions = nil
		}
		return shown
	})
	s.listed += len(page)
	return map[string]any{"total": len(selected), "tasks": page}
}

// studioPageSize is small, so that a few tasks need several pages.
const studioPageSize = 4

// studioProject is a project of a real Label Studio or of the stand-in, as people use it.
type studioProject struct {
	t    *testing.T
	root string
	id   int
	// address leads through a proxy with a path prefix. fault, if set, may answer in its place.
	address string
	fault   atomic.Pointer[studioFault]
}

// studioFault handles a request. forward passes it to Label Studio.
type studioFault func(w http.ResponseWriter, r *http.Request, forward http.Handler)

func studioOutage(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
	w.WriteHeader(http.StatusBadGateway)
}

func newStandInProject(t *testing.T) (*studioProject, *studioStandIn) {
	t.Helper()
	standIn := &studioStandIn{}
	server := httptest.NewServer(standIn)
	t.Cleanup(server.Close)
	return newStudioProject(t, server.URL), standIn
}

func newStudioProject(t *testing.T, root string) *studioProject {
	t.Helper()
	p := &studioProject{t: t, root: root}
	var created struct{ ID int }
	p.call("POST /api/projects/", map[string]string{"title": "test"}, &created)
	p.id = created.ID

	target, _ := url.Parse(root)
	forward := http.StripPrefix("/studio", httputil.NewSingleHostReverseProxy(target))
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := p.fault.Load(); fault != nil && *fault != nil {
			(*fault)(w, r, forward)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	p.address = fmt.Sprintf("%s/studio/projects/%d", proxy.URL, p.id)
	return p
}

func (p *studioProject) setFault(fault studioFault) { p.fault.Store(&fault) }

// call sends a request such as "GET /api/tasks/". result may be nil.
func (p *studioProject) call(route string, body, result any) {
	p.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	var content []byte
	if body != nil {
		content, _ = json.Marshal(body)
	}
	request, _ := http.NewRequestWithContext(patient(p.t), method, p.root+path, bytes.NewReader(content))
	request.Header.Set("Authorization", "Token "+legacyToken)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	noError(p.t, err)
	defer response.Body.Close()

	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		p.t.Fatalf("%s: %s: %s", route, response.Status, text)
	}
	if result != nil {
		noError(p.t, json.Unmarshal(text, result))
	}
}

func (p *studioProject) personalToken() string {
	var created struct{ Token string }
	p.call("POST /api/token/", nil, &created)
	return created.Token
}

func (p *studioProject) change(settings map[string]any) {
	p.call(fmt.Sprintf("PATCH /api/projects/%d/", p.id), settings, nil)
}

func (p *studioProject) config() string {
	var settings struct {
		Config string `json:"label_config"`
	}
	p.call(fmt.Sprintf("GET /api/projects/%d/", p.id), nil, &settings)
	return settings.Config
}

func (p *studioProject) add(tasks ...any) {
	p.call(fmt.Sprintf("POST /api/projects/%d/import", p.id), tasks, nil)
}

// tasks returns all tasks, oldest first.
func (p *studioProject) tasks() (all []studioTask) {
	p.t.Helper()
	for last := 0; ; last = all[len(all)-1].ID {
		query := fmt.Sprintf(`{"ordering": ["tasks:id"], "filters": {"conjunction": "and", "items": [
			{"filter": "filter:tasks:id", "operator": "greater", "type": "Number", "value": %d}]}}`, last)
		var page struct{ Tasks []studioTask }
		p.call(fmt.Sprintf("GET /api/tasks/?project=%d&fields=all&query=%s", p.id, url.QueryEscape(query)), nil, &page)
		if len(page.Tasks) == 0 {
			return all
		}
		all = append(all, page.Tasks...)
	}
}

// submit submits an annotation, and returns its ID. fields may be nil.
func (p *studioProject) submit(task studioTask, fields map[string]any, results ...map[string]any) int {
	p.t.Helper()
	body := map[string]any{"result": append([]map[string]any{}, results...)}
	for name, value := range fields {
		body[name] = value
	}
	var created struct{ ID int }
	p.call(fmt.Sprintf("POST /api/tasks/%d/annotations/", task.ID), body, &created)
	return created.ID
}

func (p *studioProject) update(annotation int, results ...map[string]any) {
	p.call(fmt.Sprintf("PATCH /api/annotations/%d/", annotation), map[string]any{"result": results}, nil)
}

func (p *studioProject) deleteAnnotation(annotation int) {
	p.call(fmt.Sprintf("DELETE /api/annotations/%d/", annotation), nil, nil)
}

func (p *studioProject) draft(task studioTask, results ...map[string]any) {
	p.call(fmt.Sprintf("POST /api/tasks/%d/drafts", task.ID), map[string]any{"result": results}, nil)
}

func chosenClass(class string) map[string]any {
	return map[string]any{"type": "choices", "from_name": "label", "to_name": "image", "value": map[string]any{"choices": []string{class}}}
}

// drawnBox returns a rectangle over the upper left quarter of an image that the editor has shown with 100 x 50 pixels.
func drawnBox(class, control string) map[string]any {
	return map[string]any{
		"type":            "rectanglelabels",
		"from_name":       cmp.Or(control, "regions"),
		"to_name":         "image",
		"origin":          "manual",
		"original_width":  100,
		"original_height": 50,
		"value":           map[string]any{"x": 0, "y": 0, "width": 50, "height": 50, "rectanglelabels": []string{class}},
	}
}
