-- name: sandbox_settings
SELECT
	current_setting('access_mode') AS access_mode,
	current_setting('enable_external_access')::BOOLEAN AS external,
	current_setting('lock_configuration')::BOOLEAN AS locked
