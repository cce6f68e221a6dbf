<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>idgen</groupId><artifactId>idgen-parent</artifactId><version>0.3.0</version>
  </parent>
  <artifactId>idgen-hibernate</artifactId>
  <description>The annotation GeneratedId, for Hibernate 7</description>
  <dependencies>
    <dependency>
      <groupId>idgen</groupId><artifactId>idgen-rs</artifactId><version>${project.version}</version>
    </dependency>
    <dependency>
      <groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-annotations</artifactId><version>2.23</version>
    </dependency>
    <dependency>
      <groupId>org.hibernate.orm</groupId><artifactId>hibernate-core</artifactId><version>7.4.18.Final</version>
      <scope>provided</scope>
    </dependency>
  </dependencies>
</project>
