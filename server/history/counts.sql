-- name: onDays(starts)
-- example: starts = [0]
-- within: FROM s.outcomes WHERE {}
list_contains($starts, floor(epoch_us(_captured_at) / 86400000000)::BIGINT * 86400000000)
