@echo off
rem Starts a server in its own window and waits until it is ready.
rem Usage: startup.cmd [-m standalone^|cluster] [-p embedded] [-c ip:port,...] [arguments of "nactor server"]
rem Without -m it starts in cluster mode, as startup.sh does.
setlocal
for %%I in ("%~dp0..") do set "BASE_DIR=%%~fI"
set "PROGRAM=%BASE_DIR%\target\nactor.exe"
set "START_LOG=%BASE_DIR%\logs\start.out"
set "START_CODE=%BASE_DIR%\logs\start.code"
if "%~1"=="--in-window" goto serve
if not exist "%PROGRAM%" (
    echo ERROR: "%PROGRAM%" not found: unpack the Windows archive again.
    exit /b 1
)
"%PROGRAM%" pid --home "%BASE_DIR%" >nul
if not errorlevel 1 (
    echo The nacosServer is already running in "%BASE_DIR%": stop it with shutdown.cmd first.
    exit /b 1
)
if "%STARTUP_TIMEOUT%"=="" set STARTUP_TIMEOUT=60
if not exist "%BASE_DIR%\logs" mkdir "%BASE_DIR%\logs"
if exist "%START_CODE%" del "%START_CODE%"
rem The window runs this script again. The arguments go in a variable, so that their quotes survive.
set START_ARGS=%*
start "nacos" /min cmd /c call "%~f0" --in-window

set WAITED=0
set CODE=
:wait
"%PROGRAM%" ready --home "%BASE_DIR%" --timeout 1s >nul 2>&1
if not errorlevel 1 (
    echo nacos is ready
    exit /b 0
)
if exist "%START_CODE%" for /f "usebackq" %%C in ("%START_CODE%") do set "CODE=%%C"
if defined CODE goto exited
set /a WAITED+=1
rem Say early what the server waits for.
if %WAITED% EQU 2 "%PROGRAM%" ready --home "%BASE_DIR%"
if %WAITED% LSS %STARTUP_TIMEOUT% goto wait
echo nacos is not ready after %STARTUP_TIMEOUT% s: see "%START_LOG%" and "%BASE_DIR%\logs\nacos.log".
"%PROGRAM%" ready --home "%BASE_DIR%"
exit /b 1

:exited
echo nacos did not start: the server stopped with exit code %CODE%. From "%START_LOG%":
type "%START_LOG%"
if "%CODE%"=="0" exit /b 1
exit /b %CODE%

:serve
"%PROGRAM%" server --home "%BASE_DIR%" %START_ARGS% >"%START_LOG%" 2>&1
echo %ERRORLEVEL% >"%START_CODE%"
