apiVersion: v2
name: hone
description: Hone's servers, workers and gate pool
type: application
version: 0.9.0
