@echo off
rem Starts a server in its own window and waits until it is ready.
rem Usage: startup.cmd [-m standalone^|cluster] [-p embedded] [-c ip:port,...] [arguments of "nactor server"]
rem Without -m it starts in cluster mode, as startup.sh does.
setlocal
for %%I in ("%~dp0..") do set "BASE_DIR=%%~fI"
set "PROGRAM=%BASE_DIR%\target\nactor.exe"
if not exist "%PROGRAM%" (
    echo ERROR: "%PROGRAM%" not found: unpack the Windows archive again.
    exit /b 1
)
if "%STARTUP_TIMEOUT%"=="" set STARTUP_TIMEOUT=60
if not exist "%BASE_DIR%\logs" mkdir "%BASE_DIR%\logs"
start "nacos" /min "%PROGRAM%" server --home "%BASE_DIR%" %*
"%PROGRAM%" ready --home "%BASE_DIR%" --timeout %STARTUP_TIMEOUT%s
if errorlevel 1 (
    echo nacos is not ready after %STARTUP_TIMEOUT% s: see "%BASE_DIR%\logs\nacos.log".
    exit /b 1
)
echo nacos is ready
