<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>lockkeeper</groupId>
    <artifactId>lockkeeper-parent</artifactId>
    <version>0.6.0</version>
  </parent>
  <artifactId>lockkeeper-spring</artifactId>
  <name>Lockkeeper for ShedLock and Spring</name>
  <description>A LockProvider for ShedLock and a LockRegistry for Spring Integration, with fencing tokens.</description>

  <dependencies>
    <dependency>
      <groupId>${project.groupId}</groupId>
      <artifactId>lockkeeper-client</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- A program brings the one that it uses, in its own version. -->
    <dependency>
      <groupId>net.javacrumbs.shedlock</groupId>
      <artifactId>shedlock-core</artifactId>
      <version>${shedlock.version}</version>
      <optional>true</optional>
    </dependency>
    <dependency>
      <groupId>org.springframework.integration</groupId>
      <artifactId>spring-integration-core</artifactId>
      <version>${spring-integration.version}</version>
      <optional>true</optional>
    </dependency>
  </dependencies>
</project>
