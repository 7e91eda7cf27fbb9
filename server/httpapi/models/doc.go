// Package models serves /v1/models: sealing a model version, recording its training datasets, and summarising its
// outcomes. Package ingest serves the routes to which outcomes are posted.
package models
