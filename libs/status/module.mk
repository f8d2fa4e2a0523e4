EXTRA_DIST += libs/status/fields.h libs/status/kinds.h libs/status/membership.h libs/status/services.h libs/status/summary.h libs/status/supervisor.h
