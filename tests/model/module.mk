# Model checks: exhaustive searches of pure cores. make model: the long form.
check_PROGRAMS += tests/model/quorum_model
tests_model_quorum_model_SOURCES = tests/model/quorum_model.cpp
tests_model_quorum_model_LDADD = workers/quorum/libcore.la libs/wire/libwire.la libs/base/libbase.la
check_PROGRAMS += tests/model/files_model
tests_model_files_model_SOURCES = tests/model/files_model.cpp
tests_model_files_model_LDADD = $(tests_model_quorum_model_LDADD)
check_PROGRAMS += tests/model/witness_model
tests_model_witness_model_SOURCES = tests/model/witness_model.cpp
tests_model_witness_model_LDADD = witness/libcore.la libs/witness/libmessages.la libs/base/libbase.la
TESTS += tests/model/quorum_model tests/model/files_model tests/model/witness_model

.PHONY: model
model: tests/model/quorum_model$(EXEEXT) tests/model/files_model$(EXEEXT) tests/model/witness_model$(EXEEXT)
	@tests/model/witness_model --deep
	@tests/model/files_model --deep
	@tests/model/quorum_model --deep
