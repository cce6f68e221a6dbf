@echo off
rem Cargo's runner on Windows. Tests, doctests and benchmarks get the state folder as their store, unless one is set.
rem The programs of `cargo run` lie in other folders, and must be told.
setlocal
set "program=%~1"
if "%~n1" == "rust_out" set "RUSTDOC_DOCTEST_BIN_PATH=%~1"
if "%~n1" == "rust_out" set "is_test=1"
if not "%program:\deps\=%" == "%program%" set "is_test=1"
if defined is_test if not defined IDGEN_STORE set "IDGEN_STORE=this-machine"
%*
