@echo off
rem Kills the server of this home directory. Acknowledged writes are already on disk.
setlocal
for %%I in ("%~dp0..") do set "BASE_DIR=%%~fI"
set PID=
pushd "%BASE_DIR%"
rem No quotes here: cmd strips the first and last quote of such a command.
for /f %%P in ('target\nactor.exe pid --home .') do set PID=%%P
popd
if "%PID%"=="" (
    echo No nacosServer running.
    exit /b 1
)
taskkill /F /PID %PID% >nul
if errorlevel 1 (
    echo ERROR: cannot stop nacosServer^(%PID%^): run this as the user who started it.
    exit /b 1
)
echo nacosServer(%PID%) has stopped
