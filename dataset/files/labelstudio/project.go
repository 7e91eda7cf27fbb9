package labelstudio

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"
)

// This file has the requests for a project and its tasks.

// pageSize is the number of tasks in a response. Label Studio loads their images, although it does not send them.
const pageSize = 100

// settings are those of a project.
type settings struct {
	CreatedAt string `json:"created_at"`
	Config    string `json:"label_config"`
	// With FillsIn, the editor begins with the task's prediction of ModelVersion. The first prediction sets an empty version.
	FillsIn      bool   `json:"show_collab_predictions"`
	ModelVersion string `json:"model_version"`
}

func (c *client) projectPath() string { return fmt.Sprintf("/api/projects/%d/", c.Project) }

func (c *client) settings(ctx context.Context) (s settings, _ error) {
	err := c.call(ctx, http.MethodGet, c.projectPath(), nil, &s)
	if statusOf(err) == http.StatusNotFound {
		return s, fmt.Errorf("it has no project %d for this token's user: copy the project's address from the browser", c.Project)
	}
	return s, err
}

func (c *client) setConfig(ctx context.Context, config string) error {
	return c.call(ctx, http.MethodPatch, c.projectPath(), map[string]string{"label_config": config}, nil)
}

func (c *client) create(ctx context.Context, task *newTask) error {
	return c.call(ctx, http.MethodPost, c.projectPath()+"import", []*newTask{task}, nil)
}

// delete deletes a task, with its annotations and predictions.
func (c *client) delete(ctx context.Context, id int) error {
	err := c.call(ctx, http.MethodDelete, fmt.Sprintf("/api/tasks/%d/", id), nil, nil)
	if statusOf(err) == http.StatusNotFound {
		return nil
	}
	return err
}

// condition is a filter of Label Studio's data manager.
type condition struct {
	Filter   string `json:"filter"`
	Operator string `json:"operator"`
	Type     string `json:"type"`
	Value    any    `json:"value"`
}

// changedSince returns the tasks that were created or annotated after a time.
func (c *client) changedSince(ctx context.Context, since time.Time) ([]Task, error) {
	const layout = "2006-01-02T15:04:05.000Z"
	isRecent := condition{Filter: "filter:tasks:updated_at", Operator: "greater", Type: "Datetime", Value: since.UTC().Format(layout)}
	return c.list(ctx, map[string]any{}, isRecent)
}

// find returns those of some tasks that exist.
func (c *client) find(ctx context.Context, ids []int) (tasks []Task, _ error) {
	for batch := range slices.Chunk(ids, pageSize) {
		found, err := c.list(ctx, map[string]any{"selectedItems": map[string]any{"all": false, "included": batch}})
		if err != nil {
			return nil, err
		}
		tasks = append(tasks, found...)
	}
	return tasks, nil
}

// list returns all tasks of a query. It pages by their IDs, because a numbered page misses a task if another is deleted
// meanwhile.
func (c *client) list(ctx context.Context, query map[string]any, conditions ...condition) (tasks []Task, _ error) {
	last := 0
	for {
		isLater := condition{Filter: "filter:tasks:id", Operator: "greater", Type: "Number", Value: last}
		query["filters"] = map[string]any{"conjunction": "and", "items": append([]condition{isLater}, conditions...)}
		query["ordering"] = []string{"tasks:id"}
		encoded, _ := json.Marshal(query) // it has only numbers and strings
		parameters := url.Values{
			"project":     {strconv.Itoa(c.Project)},
			"page_size":   {strconv.Itoa(pageSize)},
			"fields":      {"all"},
			"include":     {taskFields},
			"resolve_uri": {"false"},
			"query":       {string(encoded)},
		}

		var page struct {
			Total int
			Tasks []json.RawMessage
		}
		if err := c.call(ctx, http.MethodGet, "/api/tasks/?"+parameters.Encode(), nil, &page); err != nil {
			return nil, err
		}
		for _, text := range page.Tasks {
			var task Task
			_ = json.Unmarshal(text, &task) // the meta of another program's task may have any type
			if task.ID <= last {
				return nil, errors.New("it does not list its tasks in the requested order: upgrade Label Studio")
			}
			last = task.ID
			tasks = append(tasks, task)
		}
		if len(page.Tasks) == 0 || len(page.Tasks) >= page.Total {
			return tasks, nil
		}
	}
}
